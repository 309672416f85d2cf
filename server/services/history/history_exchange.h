// Keeps the members' histories alike, beside the log. Each member derives the changes from what it applies.
// One that has started, or has lagged, fetches what it has missed from another. The leader sends its waits to
// all, because they enter no log.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_
#define CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/services/history/event_store.h"

namespace cairn::server {

class HistoryExchange {
 public:
  HistoryExchange(Kernel& kernel, MemberQueries& queries, EventStore& store);
  ~HistoryExchange();
  HistoryExchange(const HistoryExchange&) = delete;
  HistoryExchange& operator=(const HistoryExchange&) = delete;

  // The store may lack events from this revision on, or have them with late times. 0 means all.
  void NoteGap(int64_t from_revision);
  // Call this regularly while the member keeps up with its leader.
  void FillGaps();
  void Share(const internal::HistoryPart& waits);

 private:
  struct Fetch {
    int64_t from_revision = 0;
    std::vector<raft::NodeId> members;  // The last one is being asked.
    bool has_missed_member = false;
  };

  void Ask(const internal::HistoryPlace& place);
  void OnAnswer(const absl::StatusOr<std::string>& answer);

  Kernel& kernel_;
  MemberQueries& queries_;
  EventStore& store_;
  std::optional<int64_t> gap_from_ = 0;
  std::optional<Fetch> fetch_;
  int retries_left_ = 0;
  absl::Duration next_fetch_at_ = -absl::InfiniteDuration();
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_
