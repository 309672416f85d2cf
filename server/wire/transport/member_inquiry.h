// Asks one member of a cluster whom it consists of: what a member that is to join must know before it has an
// identity and a data directory.
//
// Thread safety: none; belongs to the core loop.
// Lifetime:      destroying it ends the inquiry; `done` is not called then.
#ifndef CAIRN_SERVER_WIRE_TRANSPORT_MEMBER_INQUIRY_H_
#define CAIRN_SERVER_WIRE_TRANSPORT_MEMBER_INQUIRY_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "common/url.h"
#include "proto/internal/member_set.pb.h"
#include "proto/internal/peer.pb.h"
#include "server/loop/asio_loop.h"
#include "server/wire/transport/transport_options.h"

namespace cairn::server {

class MemberInquiry {
 public:
  using Done = std::function<void(absl::StatusOr<internal::MemberAnswer>)>;

  // Calls `done` once, in a later turn: with the answer, or UNAVAILABLE with the reason. Uses the time limits
  // of `options`. Of a name's addresses each `round` tries another one first.
  MemberInquiry(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round, Done done);
  // The same for the question of a member in a numbered set.
  using SetDone = std::function<void(absl::StatusOr<internal::SetAnswer>)>;
  MemberInquiry(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round,
                const internal::SetQuery& query, SetDone done);
  ~MemberInquiry();
  MemberInquiry(const MemberInquiry&) = delete;
  MemberInquiry& operator=(const MemberInquiry&) = delete;

 private:
  class Call;
  const std::shared_ptr<Call> call_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_TRANSPORT_MEMBER_INQUIRY_H_
