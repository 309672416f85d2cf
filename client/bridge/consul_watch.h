// Finds the services that have changed, with blocking queries on threads of its own.
//
// Consul limits the connections from one address, so it cannot watch each service. A list of all checks would
// make each change cost as much as the whole catalog. So it watches the checks that do not pass, and compares
// a summary of the services when the catalog has changed. cairn simply names the changed services.
//
// Thread safety: one thread at a time. The destructor waits until `stop` is set.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_WATCH_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_WATCH_H_

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

using NamedTexts = std::set<std::pair<std::string, std::string>>;  // a name, and a text that changes with it

class ConsulWatch {
 public:
  // The names of services are in lower case.
  struct News {
    std::set<std::string> services = {}, nodes = {};  // whose health has changed
    std::set<std::string> registrations = {};         // services with any other change
    bool may_be_incomplete = false;                   // Another service may have changed at the same time.
    bool has_unknown_change = false;
    absl::Status failure = {};  // It stays until that query works again.
  };

  // `servers` and `stop` are borrowed.
  ConsulWatch(Servers& servers, bool is_cairn, const std::atomic<bool>& stop);

  // Returns what it has found since the last call. It waits only briefly.
  News Take(bool waits);

 private:
  // `take` gets each answer with a new index.
  void Repeat(const std::string& path, const std::function<void(const std::string& body)>& take);
  void WatchChecks(const std::string& state);
  void WatchCatalog();
  void WatchCairn();
  // Empty if the server has no summary.
  NamedTexts ReadSummary();
  void Tell(absl::FunctionRef<void(News&)> change);

  Servers& servers_;
  const std::atomic<bool>& stop_;
  std::mutex mutex_;
  std::condition_variable changed_;
  News news_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, absl::Status> failures_ ABSL_GUARDED_BY(mutex_);  // by path
  std::vector<std::jthread> threads_;
};

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_WATCH_H_
