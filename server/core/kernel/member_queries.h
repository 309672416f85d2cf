// Questions that members ask each other beside the log, about what each knows of itself alone: who watches
// it, for example. Answered from memory; a question or an answer that gets lost is not sent again.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_MEMBER_QUERIES_H_
#define CAIRN_SERVER_CORE_KERNEL_MEMBER_QUERIES_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "raft/types.h"

namespace cairn::server {

// Whom a question is for. The numbers travel between members.
enum class QueryKind : uint32_t {
  kRegistrySubscribers = 1,  // cairn.v1.SubscribersRequest; a cairn.v1.SubscribersResponse
  kConfigClients = 2,        // cairn.v1.ListConfigClientsRequest; a cairn.v1.ListConfigClientsResponse
  kConfigReport = 3,         // cairn.v1.ReportConfigRequest; a cairn.v1.ReportConfigResponse
  kConfigTakeBack = 4,       // cairn.v1.ReportConfigRequest of a client that watches at the asker; nothing
  kGetUpgrade = 5,           // nothing; a cairn.v1.GetUpgradeResponse
  kFinishUpgrade = 6,        // nothing; a cairn.v1.GetUpgradeResponse from before the raise
  kCallers = 7,              // nothing; a cairn.v1.ListCallersResponse of that member alone
  kAuditEvents = 8,          // a cairn.v1.ListAuditEventsRequest; the response of that member alone
  kOverview = 9,             // a cairn.v1.GetOverviewRequest; the response of that member alone
  // These two replace kConfigReport and kConfigTakeBack for a known caller.
  kConfigReportOfUser = 10,    // an internal.UserReport; a cairn.v1.ReportConfigResponse
  kConfigTakeBackOfUser = 11,  // an internal.UserReport; nothing
  kXdsStatus = 12,             // the request of the xDS status call; the response of that member alone
  // A cairn.v1.ListConfigsResponse with names; the same with that member's counts. With `more`, the answer
  // also names other namespaces whose release a client may have rejected.
  kConfigClientCounts = 13,
  kZooKeeperSessions =
      14,                // a cairn.v1.ListZooKeeperSessionsRequest; the response with that member's clients
  kUsage = 15,           // a cairn.v1.ListUsageRequest; the response of that member alone
  kRunningMembers = 16,  // nothing; from a leader, the decimal ids that it hears, each followed by a space
  kConfigHasInstance =
      17,              // from b733c23: a cairn.v1.Rollout; "1" if a client has an instance of its service
  kMostHistory = 18,   // nothing; while room is short, the two decimal numbers of a storage::HistorySize
  kRunCheck = 19,      // an internal.RemoteRun; "1" if kCheckResult will follow
  kCheckResult = 20,   // an internal.RemoteRun; nothing
  kConfigCounts = 21,  // a planned cairn.v1.Rollout; an internal.ConfigTotals, from b733c23 only `fetchers`
  kWriteHold = 22,     // nothing; a cairn.v1.Finding while the member holds its writes, or else nothing
  // The release b733c23 uses 23 and 24.
  kInstanceTimers = 25,    // an internal.InstanceKey; from a leader, "1" and an internal.InstanceTimers
  kFetchEvents = 26,       // an internal.JournalCursor; an internal.JournalPart
  kHasNewEvents = 27,      // an internal.JournalNews; nothing
  kReceiverProgress = 28,  // an internal.ReceiverProgress; the same of that member
  kWantedServices = 29,    // an internal.WantedServices; nothing
};

class MemberQueries {
 public:
  virtual ~MemberQueries() = default;

  using Handler = std::function<std::string(std::string_view question)>;
  // One for each kind, set before members talk and taken back (nullptr) before what it refers to goes.
  virtual void SetHandler(QueryKind kind, Handler handler) = 0;

  // Asks another member. Calls `done` exactly once: with its answer, or UNAVAILABLE when the connection does
  // not stand, breaks, the member does not know the kind, or nothing has come by the time limit.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  virtual void Ask(raft::NodeId member, QueryKind kind, std::string question, absl::Duration time_limit,
                   Done done) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_MEMBER_QUERIES_H_
