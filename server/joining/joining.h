// How a member that was added to a running cluster learns who it is: it asks the members that it was told of
// (--initial-cluster) whom the cluster consists of, and finds itself by its own peer URLs.
//
// Nobody may answer for long: then it goes on asking. An answer without this member is believed only when it
// stays so for a while, since who is asked may be behind.
//
// Thread safety: none; belongs to the core loop.
// Lifetime:      destroying it ends it; `done` is not called then.
#ifndef CAIRN_SERVER_JOINING_JOINING_H_
#define CAIRN_SERVER_JOINING_JOINING_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/url.h"
#include "proto/internal/peer.pb.h"
#include "raft/types.h"
#include "server/loop/asio_loop.h"
#include "server/telemetry/log.h"
#include "server/wire/transport/member_inquiry.h"
#include "server/wire/transport/transport_options.h"

namespace cairn::server {

struct JoinedAs {
  uint64_t cluster_id = 0;
  raft::NodeId self;
  std::vector<internal::MemberRecord> members;  // this one among them, none that was removed
};

// `own_incarnation`: of the data directory; 0 when there is none yet.
// FAILED_PRECONDITION, with the next step: the cluster has not added a member with exactly these addresses,
// or it has run before, on another data directory.
absl::StatusOr<JoinedAs> FindSelf(const internal::MemberAnswer& answer, const std::vector<Url>& own_urls,
                                  uint64_t own_incarnation = 0);

class Joining {
 public:
  // `done` gets FAILED_PRECONDITION as above.
  using Done = std::function<void(absl::StatusOr<JoinedAs>)>;

  struct Options {
    TransportOptions transport;
    std::vector<Url> ask;
    std::vector<Url> own;
    uint64_t own_incarnation = 0;                    // as for FindSelf
    absl::Duration pause = absl::Milliseconds(500);  // between two rounds
    int believed_after = 6;                          // rounds that gave the same kind of refusal
  };

  Joining(Options options, AsioLoop& loop, Logger& log, Done done);

 private:
  void AskNext();
  void OnAnswer(absl::StatusOr<internal::MemberAnswer> answer);
  void EndRound();

  const Options options_;
  AsioLoop& loop_;
  Logger& log_;
  Done done_;

  size_t next_ = 0;
  size_t rounds_ = 0;
  int refused_rounds_ = 0;
  absl::Status refusal_;      // of this round
  absl::Status unreachable_;  // why the last one that did not answer did not
  std::optional<absl::Duration> logged_at_;
  std::unique_ptr<MemberInquiry> inquiry_;
  std::unique_ptr<Timer> timer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_JOINING_JOINING_H_
