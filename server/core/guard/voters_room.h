// Asks the other voters how much history they can bear of one data quota. A team can fill a member through
// which it never writes.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_VOTERS_ROOM_H_
#define CAIRN_SERVER_CORE_GUARD_VOTERS_ROOM_H_

#include <functional>
#include <map>
#include <optional>

#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/member_queries.h"

namespace cairn::server {

class VotersRoom {
 public:
  using MostHistory = std::optional<storage::HistorySize>;  // nothing while there is enough room

  // `own` gives this member's answer.
  VotersRoom(MemberKernel& kernel, MemberQueries& queries, std::function<MostHistory()> own);
  ~VotersRoom();

  // Returns the lowest of `own` and the last answers, and asks again if those are old.
  MostHistory Lowest(MostHistory own);
  // Call this every second.
  void Tick();

 private:
  void AskVoters();

  MemberKernel& kernel_;
  MemberQueries& queries_;
  std::map<raft::NodeId, storage::HistorySize> answers_;
  absl::Duration asked_at_ = -absl::InfiniteDuration();
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_VOTERS_ROOM_H_
