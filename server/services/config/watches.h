// All watches of configurations on this member, and what their clients reported.
//
// A watch has no queue. It remembers the view (ConfigView) that its client has, and is sent the difference to
// the one that the client is to have now: so a slow one gets one difference, however many releases there
// were, and all that go from the same view to the same view share the bytes of it.
//
//   waiting (the catalog is being read, or behind after_revision) ──▶ full state, or the difference to what
//   it had ──▶ live ◀──▶ behind (its sink takes no more)
//
// What is older than after_revision is shown only when a quorum says that there is no such revision; a member
// that stays behind ends the watch.
//
// Promises: views one after another, each whole; a header's revision only when the view is right at it;
// revisions never go back.
//
// Thread safety: none; the core loop's thread. Sinks may end watches, also their own, from within OnResponse.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/core/kernel/progress_turns.h"
#include "server/loop/ports.h"
#include "server/services/config/catalog.h"
#include "server/services/config/config.h"
#include "server/services/config/rollout_reports.h"
#include "server/services/config/view.h"
#include "server/services/config/watch_steps.h"

namespace cairn::server {

struct ConfigWatchStats {
  size_t watches = 0;
  size_t behind = 0;  // their sinks take no more
  uint64_t responses_made = 0;
  uint64_t responses_sent = 0;
  uint64_t full_states_sent = 0;
  uint64_t reports = 0;
  uint64_t rejections = 0;
};

class ConfigWatches {
 public:
  using HeaderFor = ConfigWatchSteps::HeaderFor;
  // Calls back with true when a quorum has confirmed that everything committed before the call is in the
  // catalog.
  using Barrier = std::function<void(std::function<void(bool confirmed)> done)>;

  // All are borrowed.
  ConfigWatches(Loop& loop, ConfigCatalog& catalog, ConfigViews& views, Barrier barrier, HeaderFor header);
  ~ConfigWatches();
  ConfigWatches(const ConfigWatches&) = delete;
  ConfigWatches& operator=(const ConfigWatches&) = delete;

  // The request has been checked. RESOURCE_EXHAUSTED.
  absl::StatusOr<std::unique_ptr<TableWatch>> Add(const cairn::v1::WatchConfigRequest& request,
                                                  std::string peer_address, TableWatchSink* sink);

  // --- From whoever keeps the catalog ---
  // The catalog has moved on; of these namespaces the heads have changed.
  void OnChanged(const std::set<std::string>& changed);
  void OnLeaving() { ready_ = false; }
  void OnRead();

  // Ends all watches, telling their sinks.
  void EndAll(const absl::Status& why);

  // True: a watch of this client is here, and the version is what it was sent last. Otherwise, that it runs
  // on it elsewhere takes back a rejection from when it was here.
  bool Report(const cairn::v1::ReportConfigRequest& request);
  // A client watches at another member, and runs on that version unless it is empty: what is remembered of it
  // is taken back, unless it watches here.
  void TakeBack(const cairn::v1::ReportConfigRequest& applied);
  // What to tell another member (TakeBack) that says `totals` of the namespace's rollout, of at most `limit`
  // clients: those that watch here, of who left there without a word; and of who rejected the target there,
  // those that said here last that they run on it.
  std::vector<cairn::v1::ReportConfigRequest> BackFrom(const ConfigNamespace& name_space,
                                                       const internal::ConfigTotals& totals,
                                                       size_t limit) const;
  // Of the clients that watch here, also children of the namespace, and have its rollout's target by its
  // selection; and of those that have gone, who rejected it here or left without a word.
  void Count(const ConfigNamespace& name_space, internal::ConfigTotals* totals) const;
  // Appends those of a namespace (empty: of all), at most `limit` in all.
  void List(const std::string& name_space, uint32_t limit,
            cairn::v1::ListConfigClientsResponse* response) const;

  ConfigWatchStats stats() const;

 private:
  struct Watcher;
  struct Group;
  class Handle;
  using WatcherPtr = std::shared_ptr<Watcher>;

  void Leave(Watcher& watcher);
  void Remove(Watcher& watcher);
  void Resume(Watcher& watcher);
  // Whether it is known where it goes on.
  bool MayBegin(const Watcher& watcher) const;
  void Begin(Watcher& watcher);
  void PlaceWaiting();
  void ArmBarrier();
  void EndLate();
  void Refresh(Group& group);
  void Schedule(Watcher& watcher);
  void Post();
  void Work();
  void Deliver(Watcher& watcher);
  bool BeginStep(Watcher& watcher);
  void SendProgress(Watcher& watcher);
  bool IsSelected(const Watcher& watcher, const ConfigNamespace& rolling_out) const;
  void ArmProgress();

  Loop& loop_;
  ConfigCatalog& catalog_;
  ConfigViews& views_;
  const Barrier barrier_;
  const HeaderFor header_;
  ProgressTurns turns_;
  RolloutReports reports_;
  ConfigWatchSteps steps_;

  std::map<std::string, Group> groups_;                    // by namespace
  std::map<std::string, std::set<std::string>> affected_;  // by ancestor: the groups to look at
  std::map<uint64_t, WatcherPtr> watchers_;
  std::map<std::string, std::set<uint64_t>> by_client_;  // by namespace NUL client id
  uint64_t next_number_ = 1;
  std::set<uint64_t> waiting_;
  std::unique_ptr<Timer> waiting_timer_;  // while any wait: when a quorum is asked
  bool ready_ = false;

  std::deque<std::weak_ptr<Watcher>> pending_;
  bool posted_ = false;
  std::unique_ptr<Timer> progress_timer_;
  ConfigWatchStats counted_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_
