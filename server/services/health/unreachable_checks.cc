// A timeout or a missing route may be the fault of this member, or of the whole network. So a second member
// must confirm it, and a sibling must be reachable. The second member takes over the check if it gets an
// answer.
#include <algorithm>
#include <utility>
#include <vector>

#include "server/services/health/health_service.h"
#include "server/services/health/witness.h"

namespace cairn::server {

bool HealthService::MayHold() const {
  return plan_.last_resort() && kernel_.store().level() >= storage::Level::kFairGuards;
}

const CatalogInstance* HealthService::InstanceOf(const Watched& watched) const {
  return registry_.catalog().FindInstance(watched.name_space, watched.service, watched.id);
}

void HealthService::Doubt(const std::string& key, const std::shared_ptr<Running>& running, bool is_change) {
  if (running->proposing || std::exchange(running->is_doubted, true)) return;
  running->doubted_at = kernel_.loop().Now();
  running->is_confirmed = true;
  struct Answers {
    int missing = 2;
    absl::Duration hold;
  };
  const auto on_answer = [this, key, weak = std::weak_ptr(running),
                          answers = std::make_shared<Answers>()](absl::Duration hold = {}) {
    answers->hold = std::max(answers->hold, hold);
    if (const auto current = weak.lock(); current != nullptr && --answers->missing == 0)
      ReportDoubted(key, current, answers->hold);
  };
  const CatalogInstance* instance = InstanceOf(watched_.at(key));
  if (is_change && MayHold() && instance != nullptr && IsListedOnMerit(*instance)) {
    check_witnesses_.Search(instance->shown, running->target->check.id(), running->helper, on_answer);
  } else {
    on_answer();
  }
  running->helper ? on_answer() : AskSecond(key, running, 0, on_answer);
}

void HealthService::AskSecond(const std::string& key, const std::shared_ptr<Running>& running, size_t skipped,
                              std::function<void()> done) {
  std::vector<uint64_t> others(plan_.member_ids().begin(), plan_.member_ids().end());
  std::erase(others, kernel_.self().value());
  if (skipped >= std::min<size_t>(others.size(), 2)) return done();
  const Watched& watched = watched_.at(key);
  const raft::NodeId second(others[(static_cast<size_t>(watched.generation) + skipped) % others.size()]);
  auto target = std::make_shared<ProbeTarget>(*running->target);
  target->is_silent = false;  // It must not wait behind instances that are known to be dead.
  runs_.Run(second, watched.Key(), std::move(target),
            [this, key, weak = std::weak_ptr(running), second, skipped,
             done = std::move(done)](ProbeResult result) {
              const std::shared_ptr<Running> current = weak.lock();
              if (current == nullptr) return;
              if (!result.ran) return AskSecond(key, current, skipped + 1, done);
              if (!result.unreachable()) {
                current->helper = second;
                current->is_blind = false;
                Decide(key, current, std::move(result));
              }
              done();
            });
}

void HealthService::ReportDoubted(const std::string& key, const std::shared_ptr<Running>& running,
                                  absl::Duration hold) {
  running->is_doubted = false;
  const auto found = watched_.find(key);
  if (found == watched_.end() || running->passed_at >= running->doubted_at) return;
  const Watched& watched = found->second;
  if (hold == absl::ZeroDuration() || check_witnesses_.HasNewcomer({watched.name_space, watched.service}))
    return Report(watched, running, absl::ZeroDuration());
  // Run the check once more just before the hold ends, because its interval may be long.
  running->last_chance = kernel_.loop().After(hold, [this, key, weak = std::weak_ptr(running)] {
    const std::shared_ptr<Running> held = weak.lock();
    if (held->streak.failures() == 0) return;
    prober_.Probe(held->target, [this, key, weak](ProbeResult result) {
      const std::shared_ptr<Running> current = weak.lock();
      if (current != nullptr && storage::IsHealthy(result.state)) Decide(key, current, std::move(result));
    });
  });
  Report(watched, running, hold + absl::Seconds(1));
}

void HealthService::SeekLateWitness(const Watched& watched, const Running& running) {
  const CatalogInstance* instance = InstanceOf(watched);
  if (instance == nullptr || !instance->shown.held() || !MayHold()) return;
  const CatalogService& service = *registry_.catalog().Find(watched.name_space, watched.service);
  if (service.healthy == service.held) return;
  check_witnesses_.Search(instance->shown, running.target->check.id(), running.helper,
                          [this, key = watched.Key()](absl::Duration hold) {
                            if (hold != absl::ZeroDuration()) return;
                            internal::RegistryCommand command;
                            *command.mutable_expect_failures()->mutable_key() = key;
                            registry_.pacer().Propose(kernel_.own(), std::move(command),
                                                      [](storage::Result&&) {});
                          });
}

void HealthService::TryAgain(const std::shared_ptr<Running>& running) {
  if (std::exchange(running->tries_again, true)) return;
  auto target = std::make_shared<ProbeTarget>(*running->target);
  target->is_silent = true;
  prober_.Probe(std::move(target), [this, weak = std::weak_ptr(running)](const ProbeResult& result) {
    const std::shared_ptr<Running> current = weak.lock();
    if (current == nullptr) return;
    current->tries_again = false;
    if (!result.ran) return;
    current->is_blind = result.unreachable();
    if (!current->is_blind) current->helper = raft::NodeId();
    if (current->is_blind && current->streak.failures() == 0) was_blind_at_ = kernel_.loop().Now();
  });
}

absl::Duration HealthService::TimeForReturns(const Watched& watched, const Running& running) const {
  if (!running.was_unreachable || !storage::IsHealthy(running.decided) || !MayHold())
    return absl::ZeroDuration();
  const CatalogInstance* instance = InstanceOf(watched);
  if (instance == nullptr || !instance->shown.held()) return absl::ZeroDuration();
  return std::min(
      running.interval * (1.1 * running.passing_after) + running.target->timeout + absl::Seconds(1),
      absl::Minutes(1));
}

}  // namespace cairn::server
