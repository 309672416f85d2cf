// Knows whether this member holds its writes because of its files, and asks the other members the same.
//
// A held member's data and users grow old. It serves a rescue from them only if the cluster cannot commit.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_WRITE_HOLDS_H_
#define CAIRN_SERVER_CORE_KERNEL_WRITE_HOLDS_H_

#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/lifetime.h"
#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"

namespace cairn::server {

class WriteHolds {
 public:
  WriteHolds(const Kernel& kernel, MemberQueries& queries);
  ~WriteHolds();

  // `why` is the finding for cairn doctor, or nothing once the member stores writes again.
  void Set(std::optional<v1::Finding> why) { own_ = std::move(why); }
  bool is_held() const { return own_.has_value(); }

  // For a held member. Calls `done` with false if a majority of the voters answers and stores writes.
  void AskIfRescueIsNeeded(absl::AnyInvocable<void(bool)> done);
  // Calls `done` with the findings of the held members that answer. A held member cannot learn of a new
  // login, so the caller may be unable to ask it.
  void CollectFindings(absl::AnyInvocable<void(std::vector<v1::Finding>)> done);

 private:
  std::string OwnAnswer() const { return own_.has_value() ? own_->SerializeAsString() : ""; }

  const Kernel& kernel_;
  MemberQueries& queries_;
  std::optional<v1::Finding> own_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_WRITE_HOLDS_H_
