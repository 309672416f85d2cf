#include "server/services/health/unreachable_checks.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/services/listing/listed.h"

namespace cairn::server {

const CatalogInstance* UnreachableChecks::InstanceOf(const CheckedInstance& watched) const {
  return member_.registry.catalog().FindInstance(watched.name_space, watched.service, watched.id);
}

// While a helper runs the check, this member tries it too, and takes it back when it gets an answer.
raft::NodeId UnreachableChecks::BeforeRun(const RunningCheckPtr& running) {
  if (!running->doubt.helper || std::exchange(running->doubt.tries_again, true)) return running->doubt.helper;
  auto target = std::make_shared<ProbeTarget>(*running->target);
  target->is_silent = true;
  member_.prober.Probe(std::move(target), [this, weak = std::weak_ptr(running)](const ProbeResult& result) {
    const RunningCheckPtr current = weak.lock();
    if (current == nullptr) return;
    CheckDoubt& doubt = current->doubt;
    doubt.tries_again = false;
    if (!result.ran) return;
    doubt.is_blind = result.unreachable();
    if (!doubt.is_blind) doubt.helper = raft::NodeId();
    if (doubt.is_blind && current->streak.failures() == 0) was_blind_at_ = member_.kernel.loop().Now();
  });
  return running->doubt.helper;
}

void UnreachableChecks::OnResult(const ProbeResult& result, CheckDoubt& doubt) {
  if (!result.ran) {
    doubt.helper = raft::NodeId();
    return;
  }
  if (!result.unreachable())
    doubt.stage = doubt.is_asking() ? CheckDoubt::Stage::kAskingAfterAnswer : CheckDoubt::Stage::kNone;
  if (!storage::IsHealthy(result.state)) doubt.was_unreachable = result.unreachable();
}

// Asking after every run would double the cost of dead instances. A blind member must still notice a
// recovery.
void UnreachableChecks::OnFailed(const std::string& key, const RunningCheckPtr& running, bool is_change) {
  constexpr absl::Duration kBlindMemberAsksEvery = absl::Minutes(1);
  const absl::Duration now = member_.kernel.loop().Now();
  if (!is_change) EndHoldIfSiblingsLive(member_.watched.at(key), *running);
  if (running->proposing || running->doubt.is_asking()) return;
  if (is_change || running->doubt.stage == CheckDoubt::Stage::kNone ||
      (now - was_blind_at_ < kBlindMemberAsksEvery && now - running->doubt.asked_at > kBlindMemberAsksEvery))
    Ask(key, running, is_change);
}

void UnreachableChecks::Ask(const std::string& key, const RunningCheckPtr& running, bool is_change) {
  running->doubt.stage = CheckDoubt::Stage::kAsking;
  running->doubt.asked_at = member_.kernel.loop().Now();
  struct Answers {
    int missing = 2;
    absl::Duration hold;
  };
  const auto on_answer = [this, key, weak = std::weak_ptr(running),
                          answers = std::make_shared<Answers>()](absl::Duration hold = {}) {
    answers->hold = std::max(answers->hold, hold);
    if (const auto current = weak.lock(); current != nullptr && --answers->missing == 0)
      OnAnswers(key, current, answers->hold);
  };
  const CatalogInstance* instance = InstanceOf(member_.watched.at(key));
  if (is_change && owner_.MayHold() && instance != nullptr && IsListedOnMerit(*instance)) {
    siblings_.Search(instance->shown, running->target->check.id(), running->doubt.helper, running->silent_at,
                     on_answer);
  } else {
    on_answer();
  }
  running->doubt.helper ? on_answer() : AskSecond(key, running, 0, on_answer);
}

void UnreachableChecks::AskSecond(const std::string& key, const RunningCheckPtr& running, size_t skipped,
                                  std::function<void()> done) {
  std::vector<uint64_t> others(member_.plan.member_ids().begin(), member_.plan.member_ids().end());
  std::erase(others, member_.kernel.self().value());
  if (skipped >= std::min<size_t>(others.size(), 2)) return done();
  const CheckedInstance& watched = member_.watched.at(key);
  const raft::NodeId second(others[(static_cast<size_t>(watched.generation) + skipped) % others.size()]);
  auto target = std::make_shared<ProbeTarget>(*running->target);
  target->is_silent = false;  // It must not wait behind instances that are known to be dead.
  member_.runs.Run(second, watched.Key(), std::move(target),
                   [this, key, weak = std::weak_ptr(running), second, skipped,
                    done = std::move(done)](ProbeResult result) {
                     const RunningCheckPtr current = weak.lock();
                     if (current == nullptr) return;
                     if (!result.ran) return AskSecond(key, current, skipped + 1, done);
                     if (!result.unreachable()) {
                       current->doubt.helper = second;
                       current->doubt.is_blind = false;
                       owner_.Decide(key, current, std::move(result));
                     }
                     done();
                   });
}

void UnreachableChecks::OnAnswers(const std::string& key, const RunningCheckPtr& running,
                                  absl::Duration hold) {
  CheckDoubt& doubt = running->doubt;
  doubt.stage =
      doubt.stage == CheckDoubt::Stage::kAsking ? CheckDoubt::Stage::kConfirmed : CheckDoubt::Stage::kNone;
  const auto found = member_.watched.find(key);
  if (found == member_.watched.end() || running->passed_at >= doubt.asked_at) return;
  const CheckedInstance& watched = found->second;
  if (hold == absl::ZeroDuration() || siblings_.HasNewcomer({watched.name_space, watched.service}))
    return owner_.Report(watched, running, absl::ZeroDuration());
  // Run the check once more just before the hold ends, because its interval may be long.
  doubt.last_chance = member_.kernel.loop().After(hold, [this, key, weak = std::weak_ptr(running)] {
    const RunningCheckPtr held = weak.lock();
    if (held->streak.failures() == 0) return;
    member_.prober.Probe(held->target, [this, key, weak](ProbeResult result) {
      const RunningCheckPtr current = weak.lock();
      if (current != nullptr && storage::IsHealthy(result.state))
        owner_.Decide(key, current, std::move(result));
    });
  });
  owner_.Report(watched, running, hold + absl::Seconds(1));
}

void UnreachableChecks::EndHoldIfSiblingsLive(const CheckedInstance& watched, const RunningCheck& running) {
  const CatalogInstance* instance = InstanceOf(watched);
  if (instance == nullptr || !instance->shown.held() || !owner_.MayHold()) return;
  const CatalogService& service = *member_.registry.catalog().Find(watched.name_space, watched.service);
  if (service.healthy == service.held) return;
  siblings_.Search(instance->shown, running.target->check.id(), running.doubt.helper, running.silent_at,
                   [this, key = watched.Key()](absl::Duration hold) {
                     if (hold != absl::ZeroDuration()) return;
                     internal::RegistryCommand command;
                     *command.mutable_expect_failures()->mutable_key() = key;
                     member_.registry.pacer().Propose(MemberKernel::own(), std::move(command),
                                                      [](storage::Result&&) {});
                   });
}

absl::Duration UnreachableChecks::TimeForReturns(const CheckedInstance& watched,
                                                 const RunningCheck& running) const {
  if (!running.doubt.was_unreachable || !storage::IsHealthy(running.decided) || !owner_.MayHold())
    return absl::ZeroDuration();
  const CatalogInstance* instance = InstanceOf(watched);
  if (instance == nullptr || !instance->shown.held()) return absl::ZeroDuration();
  return std::min(
      running.interval * (1.1 * running.passing_after) + running.target->timeout + absl::Seconds(1),
      absl::Minutes(1));
}

}  // namespace cairn::server
