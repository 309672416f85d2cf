// One side of a bridge. Both sides speak the old registry's protocol, because cairn serves that too.
//
// Thread safety: Read and Follow need one thread at a time. The other methods are safe.
#ifndef CAIRN_CLIENT_BRIDGE_REGISTRY_H_
#define CAIRN_CLIENT_BRIDGE_REGISTRY_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/bridge/listing.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

class Registry {
 public:
  Registry(std::unique_ptr<Servers> servers, bool is_cairn)
      : servers_(std::move(servers)), is_cairn_(is_cairn) {}
  virtual ~Registry() = default;

  bool is_cairn() const { return is_cairn_; }
  std::vector<std::string> addresses() const { return servers_->addresses(); }
  std::string name() const { return is_cairn_ ? "cairn" : protocol(); }
  virtual const char* protocol() const = 0;
  // True for Eureka's own server. Its list is up to 30 s old, and it may list a part after a start.
  virtual bool has_cached_list() const { return false; }

  virtual bool has_keys() const { return false; }
  Servers& servers() const { return *servers_; }

  // The errors of all methods are those of Servers::Ask. A read also fails if it shows that the login may not
  // see all selected services.
  virtual absl::StatusOr<Listing> Read() = 0;
  // Reports each new list and each failure, until `stop` is set.
  virtual void Follow(const std::atomic<bool>& stop,
                      const std::function<void(absl::StatusOr<Listing>)>& report) = 0;

  // These take only what a bridge has marked. The instance stays until its removal.
  virtual absl::Status Register(const Instance& marked) = 0;
  virtual absl::Status Remove(const Instance& marked) = 0;
  // Renews an instance if the registry would otherwise count it as silent.
  virtual void Renew(const Instance& /*marked*/) {}
  virtual absl::Duration renewal_period() const { return absl::InfiniteDuration(); }
  // Names the namespaces and partitions that have services, besides the one that is read.
  virtual std::vector<std::string> OtherNamespaces() { return {}; }
  // Removes what a bridge has needed for its copies, besides instances.
  virtual absl::Status RemoveLeftovers(const std::string& /*bridge*/) { return absl::OkStatus(); }

  // A pulse is an instance that expires when `ttl` has passed without a beat.
  virtual absl::Status BeginPulse(const Instance& pulse, absl::Duration ttl) = 0;
  virtual absl::Status Beat(const Instance& pulse) = 0;
  virtual absl::Status EndPulse(const Instance& pulse) = 0;

  // Says what has failed at this side.
  absl::Status Failure(const char* verb, const absl::Status& status) const {
    absl::Status named = InContext(absl::StrCat("cannot ", verb, " ", name()), status);
    if (is_cairn_) named.SetPayload(kAtCairn, absl::Cord());
    return named;
  }
  static bool HasFailedAtCairn(const absl::Status& status) { return status.GetPayload(kAtCairn).has_value(); }

 protected:
  static constexpr char kAtCairn[] = "cairn.bridge/at-cairn";

  const std::unique_ptr<Servers> servers_;
  const bool is_cairn_;
};

std::unique_ptr<Registry> ConsulRegistry(std::unique_ptr<Servers> servers, bool is_cairn,
                                         const Selection& selection);
std::unique_ptr<Registry> EurekaRegistry(std::unique_ptr<Servers> servers, bool is_cairn,
                                         const Selection& selection);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_REGISTRY_H_
