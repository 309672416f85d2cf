// Sends requests to the instances of a service: picks one, hears how it went, leaves out for a while the ones
// that fail, and tries elsewhere.
//
//   Balancer balancer(*resolver, {.picker = {.policy = balance::Policy::kLeastRequest}});
//   absl::Status status = balancer.Call({}, [&](const v1::Instance&, const std::string& target) {
//     return Ask(target, question);  // UNAVAILABLE: may be sent again, elsewhere
//   });
//
// Who is picked: healthy instances (client/registry_client.h) that have the wanted port and are not ejected
// (common/balance/outlier.h), by the policy (common/balance/picker.h). When all of them are ejected,
// ejections do not count.
//
// Thread safety: all methods from any thread.
// Lifetime:      borrows the resolver; Choices borrow the balancer.
#ifndef CAIRN_CLIENT_BALANCER_H_
#define CAIRN_CLIENT_BALANCER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/service_resolver.h"
#include "common/balance/outlier.h"
#include "common/balance/picker.h"

namespace cairn::client {

struct BalancerOptions {
  balance::PickerOptions picker = {};  // seed 0: one drawn by chance
  std::string zone = "";               // our own, for zone first
  std::string port_name = "";          // which port of an instance is meant; empty: its first
  balance::OutlierOptions outliers = {};
  int attempts = 3;  // of a Call, each at another instance
  // Time for ejections; only goes forward. Unset: the steady clock.
  std::function<absl::Duration()> clock = nullptr;
};

class Balancer {
 public:
  // One request under way at an instance. Destroyed without Report: it does not count for or against it.
  class Choice {
   public:
    Choice(Choice&& other) noexcept;
    Choice& operator=(Choice&&) = delete;
    ~Choice();

    const v1::Instance& instance() const { return *instance_; }
    const std::string& target() const { return target_; }  // "host:port"
    // How it went, once.
    void Report(bool success);

   private:
    friend class Balancer;
    Choice(Balancer* balancer, std::shared_ptr<const ServiceState> state, size_t index,
           const v1::Instance* instance, std::string target);
    Balancer* balancer_;  // null: it has ended
    std::shared_ptr<const ServiceState> state_;
    size_t index_;
    const v1::Instance* instance_;
    std::string target_;
  };

  struct Request {
    std::string_view key = {};  // for ring hash and Maglev; empty: none
    // Ids of instances not to be picked: where it has been tried.
    absl::Span<const std::string> avoid = {};
  };

  Balancer(ServiceResolver& resolver, BalancerOptions options);

  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;

  // UNAVAILABLE: there is nobody to pick, and the message says why.
  absl::StatusOr<Choice> Pick(const Request& request);

  using Attempt = std::function<absl::Status(const v1::Instance& instance, const std::string& target)>;
  // Attempts at one instance after another while they answer UNAVAILABLE. What the last one answered, or
  // Pick's error when there was none.
  absl::Status Call(const Request& request, const Attempt& attempt);

  // Ids of those that are ejected just now.
  std::vector<std::string> Ejected();

 private:
  // What a pick needs of an instance, from its first pick on. In a large service, reading the instance each
  // time would miss the processor's cache.
  struct Picked {
    const v1::Instance* instance = nullptr;
    balance::OutlierDetector::Endpoint* health = nullptr;
    std::string target;
  };

  // Takes over the resolver's state, and ejections that have begun or ended.
  void Refresh() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Healthy, and has the wanted port.
  bool IsUsable(const v1::Instance& instance) const;
  void RebuildCandidates() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void End(const Choice& choice, std::optional<bool> success);
  absl::Status NobodyToPick() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  ServiceResolver& resolver_;
  const BalancerOptions options_;

  std::mutex mutex_;
  std::shared_ptr<const ServiceState> state_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint32_t> outstanding_ ABSL_GUARDED_BY(mutex_);  // by index in state_
  std::vector<Picked> picked_ ABSL_GUARDED_BY(mutex_);         // the same
  std::unique_ptr<balance::Picker> picker_ ABSL_GUARDED_BY(mutex_);
  balance::OutlierDetector outliers_ ABSL_GUARDED_BY(mutex_);
  absl::Duration next_advance_ ABSL_GUARDED_BY(mutex_);  // not later than the detector has something to do
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_BALANCER_H_
