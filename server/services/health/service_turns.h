// Shares a number of places for running checks among services.
//
// The service with the fewest running checks starts the next one. Turns in a circle would not do: checks that
// time out keep their places far longer than those that get an answer. A quarter more places are open to
// services that run no check, so these need not wait for a timeout.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_SERVICE_TURNS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_SERVICE_TURNS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace cairn::server {

template <typename Check>
class ServiceTurns {
 public:
  explicit ServiceTurns(size_t places) : places_(places) {}

  void Add(const std::string& name, Check check) {
    Service& service = services_[name];
    service.waiting.push_back(std::move(check));
    if (service.waiting.size() == 1) Enqueue(service);
  }

  // For a check that has had its turn already.
  void AddFirst(const std::string& name, Check check) {
    Service& service = services_[name];
    service.waiting.push_front(std::move(check));
    if (service.waiting.size() == 1) Enqueue(service);
  }

  bool has_waiting() const { return !queue_.empty(); }
  // Visits the next check of each service.
  template <typename Visit>
  void VisitNext(const Visit& visit) const {
    for (const auto& [rank, service] : queue_) visit(service->waiting.front());
  }

  // Returns the check that may start now. The caller must pass its service to End() later.
  std::optional<Check> TakeNext() {
    if (queue_.empty()) return std::nullopt;
    if (taken_ >= places_ + (queue_.begin()->second->running == 0 ? places_ / 4 : 0)) return std::nullopt;
    ++taken_;
    return TakeWithoutPlace();
  }

  // The same for a check that leaves the places to others. A check must be waiting.
  Check TakeWithoutPlace() {
    Service& service = *queue_.begin()->second;
    queue_.erase(queue_.begin());
    Check check = std::move(service.waiting.front());
    service.waiting.pop_front();
    ++service.running;
    Enqueue(service);
    return check;
  }

  void End(const std::string& name, bool had_place = true) {
    Service& service = services_.at(name);
    queue_.erase({service.running, service.turn});
    --service.running;
    if (had_place) --taken_;
    Enqueue(service);
    if (service.running == 0 && service.waiting.empty()) services_.erase(name);
  }

 private:
  struct Service {
    std::deque<Check> waiting;
    size_t running = 0;
    uint64_t turn = 0;
  };

  void Enqueue(Service& service) {
    service.turn = ++turns_;
    if (!service.waiting.empty()) queue_.emplace(std::pair(service.running, service.turn), &service);
  }

  const size_t places_;
  size_t taken_ = 0;  // of the places
  uint64_t turns_ = 0;
  std::map<std::string, Service> services_;
  std::map<std::pair<size_t, uint64_t>, Service*> queue_;  // those that wait, by `running` and `turn`
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_SERVICE_TURNS_H_
