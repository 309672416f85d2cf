#include "server/services/registry/command_pacer.h"

#include <string>
#include <utility>

#include "server/loop/ports.h"
#include "storage/tables/registry/registry_rules.h"

namespace cairn::server {
namespace {

// One entry can hold the commands of all five members.
constexpr absl::Duration kMaxCostInFlight = absl::Milliseconds(15);
constexpr absl::Duration kCostPerTurn = absl::Milliseconds(1);
constexpr absl::Duration kLongQueueAfter = absl::Seconds(1);
constexpr absl::Duration kCostPerCommand = absl::Microseconds(15);
constexpr absl::Duration kCostPerCheck = absl::Microseconds(10);
constexpr absl::Duration kCostPerByte = absl::Nanoseconds(40);
// A waiting command takes about this much memory beside its registration.
constexpr size_t kWaitingCommandBytes = 1 << 10;
constexpr size_t kMaxWaitingCommandBytes = 64 << 20;

size_t SpecBytes(const internal::RegistryCommand& command) {
  size_t bytes =
      command.register_().spec().size() + command.edit().spec().size() + command.edit().fields().size();
  for (const internal::RegistryCommand& step : command.steps().steps()) bytes += SpecBytes(step);
  return bytes;
}

}  // namespace

absl::Duration CommandPacer::CostOf(const internal::RegistryCommand& command) const {
  absl::Duration of_steps;
  for (const internal::RegistryCommand& step : command.steps().steps()) of_steps += CostOf(step);
  if (command.has_steps()) return of_steps;
  size_t bytes = SpecBytes(command);
  int checks = command.register_().checks_size();
  const internal::InstanceKey* key = storage::InstanceNamedBy(command);
  const CatalogInstance* stored =
      key == nullptr ? nullptr : catalog_.FindInstance(key->namespace_(), key->service(), key->id());
  if (stored != nullptr) {
    // `encoded` lacks the headers and bodies of checks.
    bytes += stored->registered == nullptr ? stored->encoded.size() : stored->registered->ByteSizeLong();
    if (command.has_register_() || command.has_deregister()) checks += stored->shown.checks_size();
  }
  return kCostPerCommand + kCostPerCheck * checks + kCostPerByte * static_cast<int64_t>(bytes);
}

bool CommandPacer::Fits(absl::Duration cost) const {
  return in_flight_ == absl::ZeroDuration() || in_flight_ + cost <= kMaxCostInFlight;
}

void CommandPacer::Propose(const Caller& caller, internal::RegistryCommand command, Kernel::Done done) {
  Waiting next{caller, std::move(command), std::move(done)};
  if (waiting_.empty()) {
    const absl::Duration cost = CostOf(next.command);
    if (Fits(cost)) return Send(std::move(next), cost);
    waits_since_ = kernel_.loop().Now();
  }
  const std::string turn = TurnOf(caller);
  const bool overtakes = turns_until_overtaking_ == 0 && !waiting_.Has(turn) &&
                         kernel_.loop().Now() - waits_since_ > kLongQueueAfter;
  if (overtakes) turns_until_overtaking_ = 2;
  const size_t bytes = kWaitingCommandBytes + SpecBytes(next.command);
  waiting_.Add(turn, bytes, std::move(next), overtakes);
  while (waiting_.weight() > kMaxWaitingCommandBytes)
    waiting_.TakeExcess().done({.error = ClientError::kTooManyRequests});
}

void CommandPacer::Send(Waiting next, absl::Duration cost) {
  in_flight_ += cost;
  kernel_.Propose(next.caller, storage::CommandOf(next.command),
                  [on_result = lifetime_.Guard([this, cost](ClientError error) { OnResult(cost, error); }),
                   done = std::move(next.done)](storage::Result&& result) mutable {
                    on_result(result.error);
                    done(std::move(result));
                  });
}

void CommandPacer::OnResult(absl::Duration cost, ClientError error) {
  in_flight_ -= cost;
  if (waiting_.empty()) return;
  // Otherwise each part of the backlog would wait for the whole time limit in turn.
  if (error == ClientError::kTimeout || error == ClientError::kNoLeader || error == ClientError::kStopped)
    return FailWaiting(error);
  if (!std::exchange(is_scheduled_, true)) kernel_.loop().Post(lifetime_.Guard([this] { SendWaiting(); }));
}

CommandPacer::Waiting CommandPacer::TakeNext(absl::Duration cost) {
  spent_in_turn_ += cost;
  if (spent_in_turn_ < kCostPerTurn && !waiting_.IsLastOfCaller()) return waiting_.TakeNextOfSameTurn();
  spent_in_turn_ = absl::ZeroDuration();
  if (turns_until_overtaking_ > 0) --turns_until_overtaking_;
  return waiting_.TakeNext();
}

void CommandPacer::SendWaiting() {
  is_scheduled_ = false;
  // A command that the kernel refuses at once frees its cost again, but has also taken time.
  for (absl::Duration sent; !waiting_.empty() && sent < kMaxCostInFlight;) {
    if (waiting_.next().command.has_register_() && waiting_.next().caller.HasHungUp()) {
      TakeNext(absl::ZeroDuration()).done({.error = ClientError::kTimeout});
      continue;
    }
    const absl::Duration cost = CostOf(waiting_.next().command);
    if (!Fits(cost)) return;
    sent += cost;
    Send(TakeNext(cost), cost);
  }
}

void CommandPacer::FailWaiting(ClientError error) {
  Turns<Waiting> failed = std::exchange(waiting_, {});
  while (!failed.empty()) failed.TakeNext().done({.error = error});
}

}  // namespace cairn::server
