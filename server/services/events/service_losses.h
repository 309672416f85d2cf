// Knows which services have lost instances, and whether anybody still asks for them.
//
// A failure counts as a loss until the instance recovers, another one becomes healthy in its place, or
// somebody deregisters it or takes it out by hand. A job that ends without a deregistration looks like a
// crash. So a loss that the registry has removed counts only while callers want the service.
//
// An instance that is critical without a failure has a start that does not succeed. It counts only after some
// minutes, and only if callers get no healthy instance.
//
// It learns from the journal, so all members know the same losses, also after a restart.
//
// Thread safety: none. All times are milliseconds since 1970.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_SERVICE_LOSSES_H_
#define CAIRN_SERVER_SERVICES_EVENTS_SERVICE_LOSSES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "proto/cairn/v1/events.pb.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

class ServiceLosses {
 public:
  // A service that has lost more instances than are healthy.
  struct Verdict {
    ServiceName name;
    uint32_t healthy = 0;
    uint32_t lost = 0;
    bool is_wanted = false;
    int64_t since_ms = 0;  // the newest failure
  };

  // `event` is as the journal stores it.
  void OnInstanceEvent(const v1::Event& event, int64_t time_ms);
  // A few lookups may come from a person who looks into the matter, so only steady ones show a caller.
  void OnLookup(std::string_view name_space, std::string_view service, int64_t now_ms);
  // Another member has callers of the service.
  void OnWanted(const ServiceName& name, int64_t now_ms);

  struct Judgement {
    std::vector<Verdict> failing;
    std::vector<ServiceName> wanted_here;  // They have callers at this member, and would fail with them.
  };
  // Also forgets the losses that have ended.
  Judgement Judge(const Catalog& catalog, const std::function<bool(const ServiceName&)>& is_watched,
                  int64_t now_ms);

  bool empty() const { return services_.empty(); }

 private:
  struct Loss {
    int64_t revision = 0;
    int64_t time_ms = 0;
    bool is_surely_unplanned = false;
    // A flood has followed, so the journal may lack the event that has ended this loss.
    bool is_doubtful = false;
    bool is_removed = false;  // by the registry
  };
  using Losses = std::map<std::string, Loss>;  // by id
  struct Service {
    Losses losses;
    Losses starts;
    // A new instance has ended this loss. The loss returns if that instance leaves again at once.
    struct Successor {
      std::string lost_id;
      Loss loss;
      int64_t time_ms;
    };
    std::map<std::string, Successor> successors;  // by their ids
    // Healthy instances have stopped as planned at these times. Their return replaces no lost instance.
    std::vector<int64_t> vacancies;
    bool empty() const { return losses.empty() && starts.empty() && successors.empty(); }
    uint32_t healthy = 0;                  // after its last event
    int64_t revision = 0, learned_ms = 0;  // of its last event
    int64_t wanted_ms = 0;                 // at any member
  };
  struct Lookups {
    int64_t first_ms = 0;
    int64_t last_ms = 0;
    int64_t longest_pause_ms = 0;
    uint32_t count = 0;
  };

  static void Learn(Service& service, const v1::Event& event, int64_t time_ms);
  static void LearnArrival(Service& service, const v1::ServiceEvent& change, bool was_failing,
                           int64_t time_ms);
  static void ForgetOld(Service& service, uint32_t healthy, int64_t time_ms);
  bool HasCallers(const ServiceName& name, int64_t now_ms) const;
  // These two also forget what has ended.
  void CountLosses(Service& service, const Catalog& catalog, int64_t now_ms, Verdict* verdict) const;
  // Returns the starts that have not succeeded in time, whether or not they count.
  static size_t CountStarts(Service& service, const Catalog& catalog, int64_t now_ms, Verdict* verdict);

  std::map<ServiceName, Service> services_;
  size_t entries_ = 0;  // losses and starts
  // For the failing services, by namespace and name in lower case, because DNS and Consul's API ignore the
  // case.
  absl::flat_hash_map<std::string, Lookups> lookups_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_SERVICE_LOSSES_H_
