// Reads of a table that every member keeps in memory (registry, configuration): each is answered when what
// this member knows is as fresh as the read asks for, and never later than its time limit.
//
//   linearizable  when the member has applied all that was committed when the read came
//   stale         at once, unless its data is older than max_age_ms, or it has just started and not caught up
//                 yet. If the data seems current but could be older than max_age_ms, the leader is asked
//                 first.
//   both          not before min_revision
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_FRESH_READS_H_
#define CAIRN_SERVER_CORE_KERNEL_FRESH_READS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/table_feed.h"
#include "server/loop/ports.h"
#include "storage/ports/types.h"

namespace cairn::server {

// The fields mean the same as in cairn.v1.ReadOptions.
struct WantedFreshness {
  bool stale = false;
  uint64_t max_age_ms = 0;
  int64_t min_revision = 0;
};

// Which state an answer shows.
struct Freshness {
  storage::Revision revision;
  uint64_t age_ms = 0;  // of a stale read: Kernel::StateAge()
};

// UNAVAILABLE: what this member has is no answer, however old an answer may be.
absl::Status CheckCaughtUp(const Kernel& kernel);
// Rounded up.
uint64_t StateAgeMs(const Kernel& kernel);
// For watches: in whole seconds, so that many share the bytes of a response.
uint64_t WatchAgeMs(const Kernel& kernel);

class FreshReads {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Freshness>)>;

  struct Limits {
    size_t waiting = 0;  // for a revision
    absl::Duration time;
  };

  // Both are borrowed.
  FreshReads(Kernel& kernel, const TableFeed& table, Limits limits);
  ~FreshReads();
  FreshReads(const FreshReads&) = delete;
  FreshReads& operator=(const FreshReads&) = delete;

  // INVALID_ARGUMENT, UNAVAILABLE, RESOURCE_EXHAUSTED.
  void Ask(const Caller& caller, const WantedFreshness& read, Done done);
  // The table has moved on: answers those that waited for it, in a turn of their own.
  void OnAdvanced();
  void FailAll(const absl::Status& why);

 private:
  struct Waiting {
    WantedFreshness read;
    Done done;
    std::unique_ptr<Timer> timer;
    Caller caller = Caller::Anonymous();
    Holding holding;
  };
  // The revision it waits for first: an apply looks at those that are due, and at no others.
  using Key = std::pair<storage::Revision, uint64_t>;
  absl::StatusOr<Freshness> Now(const WantedFreshness& read) const;
  void Answer(const Caller& caller, const WantedFreshness& read, Done done);
  void WaitForRevision(const Caller& caller, const WantedFreshness& read, Done done);
  void OnLate(const Key& key);

  Kernel& kernel_;
  const TableFeed& table_;
  const Limits limits_;
  std::map<Key, Waiting> waiting_;
  uint64_t next_ = 1;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_FRESH_READS_H_
