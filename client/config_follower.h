// What a service runs on: follows its configuration, puts each one to the service, tells the cluster whether
// it was taken, and goes on with the last one while the cluster is away. With a file, also over a restart of
// this process: the file is read at the start, and written before a release is reported as applied.
//
//   ConfigFollowerOptions options;
//   options.name_space = "acme/prod/shop";
//   options.client = Me();
//   options.snapshot_file = "/var/lib/shop/config.cairn";
//   options.apply = [](const Configuration& next) { return Use(next); };
//   auto config = ConfigFollower::Start(client, options);
//   if (!config.ok()) return config.status();
//   if (absl::Status ready = (*config)->WaitUntilReady(absl::Seconds(5)); !ready.ok()) return ready;
//   if ((*config)->state()->source == Configuration::Source::kSnapshot) Use(*(*config)->state());
//
// It also keeps its release while the cluster has never heard of the namespace, as after a loss of all disks.
//
// A configuration that `apply` refuses is reported as rejected and not kept: state() and the file stay what
// they were. The one from the file was taken in an earlier life of the process and is not put to `apply`.
//
// A member counts reports of clients that watch there; so after a change of member the last report is sent
// again, until it is counted. A client without an id always has the base of a rollout and reports nothing.
//
// The destructor tells the cluster that the program ends in order, so that no rollout counts it as lost. It
// waits up to 2 seconds for that, and does not do it while an exception unwinds the stack.
//
// Thread safety: all methods from any thread. `apply` comes from a thread of the follower, one at a time, and
//                never after the destructor; it must not destroy the follower. The destructor waits for a
//                report that is under way, the client's timeout at most.
// Lifetime:      borrows the client.
#ifndef CAIRN_CLIENT_CONFIG_FOLLOWER_H_
#define CAIRN_CLIENT_CONFIG_FOLLOWER_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/config_client.h"
#include "client/config_snapshot.h"
#include "client/config_watcher.h"

namespace cairn::client {

// One effective configuration, whole.
struct Configuration {
  enum class Source : uint8_t {
    kNone,      // nothing is known yet
    kSnapshot,  // from the file
    kCluster,
  };
  Source source = Source::kNone;
  std::string version;   // equal exactly when all releases that make it up are
  uint64_t release = 0;  // of the namespace itself; 0: it has none (yet, or any more)
  int64_t revision = 0;
  std::map<std::string, v1::ConfigItem> items;  // by key

  // Null: there is no such item, or its value is withheld.
  const std::string* Find(const std::string& key) const;
  bool HasValueOfSecret() const;
  // Returns a rejection's reason for a log. It is withheld if this configuration has the value of a secret.
  std::string LoggableReason(std::string_view reason) const;
};

// `apply` returns this to accept a configuration that the program uses only after a restart. Operators see
// `why`, which should name the keys.
absl::Status NeedsRestart(std::string_view why);

struct ConfigFollowerOptions {
  std::string name_space = "";           // "tenant/environment/application"
  v1::ConfigClientIdentity client = {};  // who asks: decides what a rollout gives
  std::string client_name = "";          // as ListConfigClients shows it
  std::string snapshot_file = "";        // empty: none. Each process needs its own
  // Changes that come within this time after one are put to `apply` together with it.
  absl::Duration debounce = absl::ZeroDuration();
  // For each new configuration; of those that come while it is at work only for the last. An error refuses
  // it; its message (up to 1024 bytes of it) is the reason that operators see. Unset: each is taken.
  std::function<absl::Status(const Configuration&)> apply = nullptr;
  // What `apply` refuses with UNAVAILABLE is put to it again after this time, unless another one has come.
  absl::Duration retry = absl::InfiniteDuration();
  // If set, a refused watch is tried again every 1 to 30 s, so that it recovers once it has a login and the
  // right. The function gets each new refusal, and OK after the recovery. If unset, a refusal ends the watch.
  std::function<void(const absl::Status&)> on_watch_status = nullptr;
  // Secrets come without their values, and with ConfigItem::withheld. Otherwise a configuration with a secret
  // needs the right `config reveal`.
  bool withhold_secrets = false;
  // Called when the follower begins to keep a release that the cluster has never heard of. May be unset.
  std::function<void()> on_unknown_namespace = nullptr;
};

class ConfigFollower {
 public:
  // A snapshot that cannot be used is an error of snapshot_status(), not of Start. INVALID_ARGUMENT: no
  // namespace.
  static absl::StatusOr<std::unique_ptr<ConfigFollower>> Start(Client& client, ConfigFollowerOptions options);
  ~ConfigFollower();

  ConfigFollower(const ConfigFollower&) = delete;
  ConfigFollower& operator=(const ConfigFollower&) = delete;

  // The last one that was taken. Never null.
  std::shared_ptr<const Configuration> state() const;
  // How old it may be: zero while a member keeps us informed; else the time since one last did, over restarts
  // too (by the wall clock then). Infinite when nothing is known.
  absl::Duration age() const;

  // Until the cluster has answered; or, when it does not within `timeout`, until then if there is a snapshot.
  // UNAVAILABLE: neither. FAILED_PRECONDITION: it has, `apply` refused it, and there is nothing else.
  // Otherwise what the watch was refused with.
  absl::Status WaitUntilReady(absl::Duration timeout);

  // Until what has been put to the service so far is answered, and a member has counted the last answer; at
  // once without an id. Else report_status() when `timeout` has passed.
  absl::Status WaitUntilReported(absl::Duration timeout);

  // OK while it follows; else what the watch was refused with.
  absl::Status watch_status() const;
  // True while it keeps a release of a namespace that the cluster has never heard of. age() grows meanwhile.
  bool keeps_unknown_release() const;
  // OK once the last report was counted (or there is nothing to report).
  absl::Status report_status() const;
  // Of the last reading or writing of the file.
  absl::Status snapshot_status() const;

  // The program does not work at present. A rollout's guard counts it until SetHealthy(). Operators see
  // `why`.
  void SetUnhealthy(std::string_view why);
  void SetHealthy();
  // Takes back a NeedsRestart(), for a program that has restarted only a part of itself, or another program.
  void NoteRestarted();

  // The program ends because of an error. The destructor then does not say that it ends in order.
  void MarkFailed() { has_failed_ = true; }
  // The program is about to interrupt `apply` and to end. Errors of `apply` are no rejections from now on.
  void IgnoreRejections() { is_silenced_ = true; }

  const ConfigFollowerOptions& options() const { return options_; }

 private:
  ConfigFollower(Client& client, ConfigFollowerOptions options);
  void Follow();
  void SetWatchStatus(const absl::Status& status);
  void ApplyPending();
  void SendReports();
  void WriteSnapshot(std::unique_lock<std::mutex>& lock);  // unlocks meanwhile
  void Take(ConfigUpdate update);
  bool KeepsRelease(const ConfigUpdate& update);
  void OnOpened();
  void SetHealth(std::optional<std::string> ailment);
  void ReportAgain() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SayClosing();
  v1::WatchConfigRequest Watch() const;

  const ConfigFollowerOptions options_;
  const std::string run_id_;
  ConfigClient calls_;
  ConfigWatcher watcher_;
  Configuration received_;  // of the following thread alone

  std::atomic<bool> has_failed_ = false;
  std::atomic<bool> is_silenced_ = false;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<const Configuration> state_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Configuration> pending_ ABSL_GUARDED_BY(mutex_);  // to be put to `apply`; may be null
  absl::Time snapshot_known_at_ ABSL_GUARDED_BY(mutex_);                  // of a state from the file
  std::optional<absl::Time> unknown_since_ ABSL_GUARDED_BY(mutex_);       // set while keeps_unknown_release()
  absl::Status watch_status_ ABSL_GUARDED_BY(mutex_);                     // of the last attempt
  absl::Status snapshot_status_ ABSL_GUARDED_BY(mutex_);
  bool applying_ ABSL_GUARDED_BY(mutex_) = false;               // `apply` is at work
  std::optional<absl::Status> answer_ ABSL_GUARDED_BY(mutex_);  // what `apply` said last, for a log
  std::optional<v1::ReportConfigRequest> report_ ABSL_GUARDED_BY(mutex_);
  std::optional<std::string> ailment_ ABSL_GUARDED_BY(mutex_);  // why the program is unhealthy
  uint64_t report_number_ ABSL_GUARDED_BY(mutex_) = 0;          // counts what there is to send
  uint64_t report_counted_ ABSL_GUARDED_BY(mutex_) = 0;         // the last of them that a member has counted
  absl::Status report_status_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;

  // Last: they use all of the above.
  std::thread follower_;
  std::thread applier_;
  std::thread reporter_;  // only if there is an id
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CONFIG_FOLLOWER_H_
