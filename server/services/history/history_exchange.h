// Keeps the members' histories alike, beside the log. Each member derives the changes from what it applies.
// One that has started, or has lagged, fetches what it has missed from another. The leader sends its waits to
// all, because they enter no log.
//
// The next member of a rolling restart can stop within a second. So a member begins to fetch before it has
// caught up, and one that stops lets such a fetch finish.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_
#define CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/loop/ports.h"
#include "server/services/history/event_store.h"

namespace cairn::server {

class HistoryExchange {
 public:
  // `before_answer` lets the owner call NoteRecorded() for the latest revision.
  HistoryExchange(Kernel& kernel, MemberQueries& queries, EventStore& store,
                  std::function<void()> before_answer);
  ~HistoryExchange();
  HistoryExchange(const HistoryExchange&) = delete;
  HistoryExchange& operator=(const HistoryExchange&) = delete;

  // This member records all changes after the revision. It has missed earlier ones.
  void BeginRecording(int64_t revision, int64_t now_ms);
  // It has recorded all changes from then up to this revision.
  void NoteRecorded(int64_t revision);
  // The events from this revision on may have late times.
  void NoteLag(int64_t from_revision);

  void Share(const internal::HistoryPart& waits);
  // Calls `done` when no member is fetching from this one, or after a few seconds.
  void AwaitReaders(absl::AnyInvocable<void()> done);

 private:
  // One attempt. It asks one member after the other, until one has had the whole history.
  struct Round {
    int64_t from_revision = 0;
    std::vector<raft::NodeId> members;                // The last one is being asked.
    std::optional<internal::HistoryPart> first = {};  // that member's first part, without its events
    bool must_repeat = false;
  };

  std::string Answer(std::string_view question);
  void FetchSoon();
  void BeginRound();
  void Ask(internal::HistoryPlace place);
  void OnAnswer(const absl::StatusOr<std::string>& answer);
  void EndRound(bool must_repeat);
  void AddSpan(internal::HistorySpan span);

  Kernel& kernel_;
  MemberQueries& queries_;
  EventStore& store_;
  const std::function<void()> before_answer_;
  std::vector<internal::HistorySpan> spans_;  // ascending, with a gap between each two
  std::optional<int64_t> recording_from_;
  std::optional<int64_t> late_from_;
  std::optional<Round> round_;
  bool wants_round_ = false;
  int attempts_ = 0;
  std::unique_ptr<Timer> next_round_;
  absl::Duration reader_leaves_at_ = -absl::InfiniteDuration();
  std::optional<absl::Duration> stops_at_;
  std::unique_ptr<Timer> stop_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_HISTORY_EXCHANGE_H_
