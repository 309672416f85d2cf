// Knows which instances a service has: follows it by a watch, and goes on with what it knows while the
// cluster is away. With a file, also over a restart of this process: the file is read at the start, and
// written in the background after changes, and by the destructor.
//
//   auto resolver = ServiceResolver::Start(client, {.service = "compute", .snapshot_file = "compute.cairn"});
//   if (!resolver.ok()) return resolver.status();
//   if (absl::Status ready = (*resolver)->WaitUntilReady(absl::Seconds(5)); !ready.ok()) return ready;
//   std::shared_ptr<const ServiceState> state = (*resolver)->state();
//
// A cluster whose revision has gone back has lost its data. The resolver then keeps the instances that it
// knows for a while, beside those that register again.
//
// To send requests to the instances: client/balancer.h.
//
// Thread safety: all methods from any thread. `on_change` comes from a thread of the resolver, one at a
//                time, and never after the destructor; it must not destroy the resolver.
// Lifetime:      borrows the client.
#ifndef CAIRN_CLIENT_SERVICE_RESOLVER_H_
#define CAIRN_CLIENT_SERVICE_RESOLVER_H_

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/instance_set.h"
#include "client/registry_watcher.h"
#include "client/service_snapshot.h"

namespace cairn::client {

struct ServiceState {
  enum class Source : uint8_t {
    kNone,      // nothing is known yet
    kSnapshot,  // from the file
    kCluster,
  };
  Source source = Source::kNone;
  int64_t revision = 0;
  InstanceSet instances;  // of every state, healthy or not
};

struct ServiceResolverOptions {
  std::string name_space = "";  // empty: "default"
  std::string service = "";
  v1::Selector selector = {};
  std::string client_name = "";    // as Subscribers shows it
  std::string snapshot_file = "";  // empty: none. Each service and selector needs its own
  // Once for each new state. May be unset.
  std::function<void(const ServiceState&)> on_change = nullptr;
  // If set, a refused watch is tried again every 1 to 30 s, so that it recovers once it has a login and the
  // right. The function gets each new refusal, and OK after the recovery. If unset, a refusal ends the watch.
  std::function<void(const absl::Status&)> on_watch_status = nullptr;
  // How long it keeps the instances that a cluster has lost. age() grows meanwhile.
  absl::Duration keep_lost_for = absl::Minutes(10);
};

class ServiceResolver {
 public:
  // A snapshot that cannot be used is an error of snapshot_status(), not of Start. INVALID_ARGUMENT: no
  // service.
  static absl::StatusOr<std::unique_ptr<ServiceResolver>> Start(Client& client,
                                                                ServiceResolverOptions options);
  ~ServiceResolver();

  ServiceResolver(const ServiceResolver&) = delete;
  ServiceResolver& operator=(const ServiceResolver&) = delete;

  // Never null.
  std::shared_ptr<const ServiceState> state() const;
  // How old it may be: zero while a member keeps us informed; else the time since one last did, over restarts
  // too (by the wall clock then). Infinite when nothing is known.
  absl::Duration age() const;

  // Until the cluster has answered; or, when it does not within `timeout`, until then if there is a snapshot.
  // UNAVAILABLE: neither. Otherwise what the watch was refused with.
  absl::Status WaitUntilReady(absl::Duration timeout);

  // OK while the watch runs, and else the refusal.
  absl::Status watch_status() const;
  // Of the last reading or writing of the file.
  absl::Status snapshot_status() const;

  const ServiceResolverOptions& options() const { return options_; }

 private:
  ServiceResolver(Client& client, ServiceResolverOptions options);
  void Follow();
  void SetWatchStatus(const absl::Status& status);
  void KeepSnapshot();
  void Apply(ServiceUpdate update);
  bool UpdateLost(const ServiceUpdate& update);
  v1::DiscoverRequest What() const;
  v1::WatchRequest Watch() const;

  const ServiceResolverOptions options_;
  RegistryWatcher watcher_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::condition_variable stopped_;  // ends the pause of the file, which a change must not wake
  InstanceSet instances_;            // of the following thread alone
  InstanceSet lost_;                 // the same
  int64_t last_revision_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<absl::Time> lost_at_ ABSL_GUARDED_BY(mutex_);  // set while `lost_` has instances
  std::shared_ptr<const ServiceState> state_ ABSL_GUARDED_BY(mutex_);
  absl::Time snapshot_known_at_ ABSL_GUARDED_BY(mutex_);  // of a state from the file
  absl::Status watch_status_ ABSL_GUARDED_BY(mutex_);     // of the last attempt
  absl::Status snapshot_status_ ABSL_GUARDED_BY(mutex_);
  bool unsaved_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool settled_ ABSL_GUARDED_BY(mutex_) = false;  // The watch has ended, so the state is the last one.

  // Last: they use all of the above.
  std::thread follower_;
  std::thread keeper_;  // of the file; only if there is one
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_SERVICE_RESOLVER_H_
