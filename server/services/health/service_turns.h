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

  bool has_waiting() const { return !queue_.empty(); }

  // Returns the check that may start now. The caller must pass its service to End() later.
  std::optional<Check> TakeNext() {
    if (queue_.empty()) return std::nullopt;
    if (running_ >= places_ + (queue_.begin()->second->running == 0 ? places_ / 4 : 0)) return std::nullopt;
    return TakeWithoutPlace();
  }

  // The same, although all places may be taken. A check must be waiting.
  Check TakeWithoutPlace() {
    Service& service = *queue_.begin()->second;
    queue_.erase(queue_.begin());
    Check check = std::move(service.waiting.front());
    service.waiting.pop_front();
    ++service.running;
    ++running_;
    Enqueue(service);
    return check;
  }

  void End(const std::string& name) {
    Service& service = services_.at(name);
    queue_.erase({service.running, service.turn});
    --service.running;
    --running_;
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
  size_t running_ = 0;
  uint64_t turns_ = 0;
  std::map<std::string, Service> services_;
  std::map<std::pair<size_t, uint64_t>, Service*> queue_;  // those that wait, by `running` and `turn`
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_SERVICE_TURNS_H_
