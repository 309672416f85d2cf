#include "client/balancer.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/registry_client.h"
#include "common/instance/calls.h"

namespace cairn::client {
namespace {

BalancerOptions Completed(BalancerOptions options) {
  if (options.picker.seed == 0) {
    std::random_device device;
    options.picker.seed = (uint64_t{device()} << 32) | device();
  }
  if (!options.clock) {
    options.clock = [] { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); };
  }
  return options;
}

// The instance's fault, as far as can be told from outside.
bool SpeaksAgainstInstance(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kInternal:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kDataLoss:
      return true;
    default:
      return false;
  }
}

}  // namespace

Balancer::Choice::Choice(Balancer* balancer, std::shared_ptr<const ServiceState> state, size_t index,
                         const v1::Instance* instance, std::string target)
    : balancer_(balancer),
      state_(std::move(state)),
      index_(index),
      instance_(instance),
      target_(std::move(target)) {}

Balancer::Choice::Choice(Choice&& other) noexcept
    : balancer_(std::exchange(other.balancer_, nullptr)),
      state_(std::move(other.state_)),
      index_(other.index_),
      instance_(other.instance_),
      target_(std::move(other.target_)) {}

Balancer::Choice::~Choice() {
  if (balancer_ != nullptr) balancer_->End(*this, std::nullopt);
}

void Balancer::Choice::Report(bool success) {
  if (balancer_ != nullptr) std::exchange(balancer_, nullptr)->End(*this, success);
}

Balancer::Balancer(ServiceResolver& resolver, BalancerOptions options)
    : resolver_(resolver),
      options_(Completed(std::move(options))),
      picker_(balance::MakePicker(options_.picker)),
      outliers_(options_.outliers),
      next_advance_(absl::InfiniteDuration()) {}

absl::StatusOr<Balancer::Choice> Balancer::Pick(const Request& request) {
  const std::lock_guard lock(mutex_);
  Refresh();
  std::vector<size_t> avoid;
  for (const std::string& id : request.avoid) {
    if (const std::optional<size_t> index = state_->instances.IndexOf(id)) avoid.push_back(*index);
  }
  balance::PickContext context{.zone = options_.zone, .outstanding = outstanding_, .avoid = avoid};
  if (!request.key.empty()) context.hash = balance::HashOf(request.key);
  const std::optional<size_t> picked = picker_->Pick(context);
  if (!picked.has_value()) return NobodyToPick();
  Picked& known = picked_[*picked];
  if (known.instance == nullptr) {
    absl::StatusOr<std::string> target = TargetOf(state_->instances[*picked], options_.port_name);
    if (!target.ok()) return target.status();
    known.instance = &state_->instances[*picked];
    known.target = *std::move(target);
  }
  ++outstanding_[*picked];
  return Choice(this, state_, *picked, known.instance, known.target);
}

absl::Status Balancer::Call(const Request& request, const Attempt& attempt) {
  std::vector<std::string> tried(request.avoid.begin(), request.avoid.end());
  absl::Status last;
  for (int i = 0; i < std::max(options_.attempts, 1); ++i) {
    absl::StatusOr<Choice> choice = Pick({.key = request.key, .avoid = tried});
    if (!choice.ok()) return last.ok() ? choice.status() : last;
    last = attempt(choice->instance(), choice->target());
    choice->Report(!SpeaksAgainstInstance(last));
    if (last.code() != absl::StatusCode::kUnavailable) return last;
    tried.push_back(choice->instance().id());
  }
  return last;
}

std::vector<std::string> Balancer::Ejected() {
  const std::lock_guard lock(mutex_);
  Refresh();
  std::vector<std::string> ejected;
  for (const v1::Instance& instance : state_->instances) {
    if (outliers_.ejected(instance.id())) ejected.push_back(instance.id());
  }
  return ejected;
}

void Balancer::Refresh() {
  const absl::Duration now = options_.clock();
  std::shared_ptr<const ServiceState> state = resolver_.state();
  bool changed = false;
  if (state != state_) {
    std::vector<uint32_t> outstanding(state->instances.size());
    std::vector<std::string> usable;
    for (const v1::Instance& instance : state->instances) {
      if (IsUsable(instance)) usable.push_back(instance.id());
    }
    for (size_t before = 0; before < outstanding_.size(); ++before) {
      if (outstanding_[before] == 0) continue;
      if (const auto index = state->instances.IndexOf(state_->instances[before].id()))
        outstanding[*index] = outstanding_[before];
    }
    state_ = std::move(state);
    outstanding_ = std::move(outstanding);
    picked_.assign(outstanding_.size(), {});
    outliers_.Keep(usable, now);
    changed = true;
  }
  if (changed || now >= next_advance_) {
    changed |= outliers_.Advance(now);
    next_advance_ = outliers_.next_change();
  }
  if (changed) RebuildCandidates();
}

bool Balancer::IsUsable(const v1::Instance& instance) const {
  return IsHealthy(instance) &&
         (options_.port_name.empty() ||
          std::ranges::count(instance.ports(), options_.port_name, &v1::Port::name) > 0);
}

void Balancer::RebuildCandidates() {
  std::vector<balance::Candidate> candidates;
  candidates.reserve(state_->instances.size());
  bool any = false;
  for (const v1::Instance& instance : state_->instances) {
    const bool eligible = IsUsable(instance) && !outliers_.ejected(instance.id());
    any |= eligible;
    candidates.push_back(meaning::CandidateOf(instance, eligible));
  }
  for (size_t i = 0; !any && i < candidates.size(); ++i)
    candidates[i].eligible = IsUsable(state_->instances[i]);
  picker_->Update(candidates);
}

void Balancer::End(const Choice& choice, std::optional<bool> success) {
  const std::lock_guard lock(mutex_);
  // It may have gone meanwhile, and come back.
  const std::optional<size_t> index =
      choice.state_ == state_ ? choice.index_ : state_->instances.IndexOf(choice.instance().id());
  if (!index.has_value()) return;
  if (outstanding_[*index] > 0) --outstanding_[*index];
  auto*& health = picked_[*index].health;
  if (health == nullptr) health = outliers_.Find(choice.instance().id());
  if (success.has_value() && outliers_.Report(health, *success, options_.clock())) {
    next_advance_ = outliers_.next_change();
    RebuildCandidates();
  }
}

absl::Status Balancer::NobodyToPick() const {
  const ServiceState& state = *state_;
  const std::string& service = resolver_.options().service;
  if (state.source == ServiceState::Source::kNone) {
    return absl::UnavailableError(
        absl::StrCat("nothing is known of service ", service, " yet: no member has answered"));
  }
  const auto healthy = std::count_if(state.instances.begin(), state.instances.end(), IsHealthy);
  const auto usable = std::count_if(state.instances.begin(), state.instances.end(),
                                    [this](const v1::Instance& instance) { return IsUsable(instance); });
  const absl::Duration age = resolver_.age();
  return absl::UnavailableError(absl::StrCat(
      "service ", service, " has ", state.instances.size(), " instances, ", healthy, " of them healthy, ",
      options_.port_name.empty()
          ? ""
          : absl::StrCat(usable, " of these with a port named ", options_.port_name, ", "),
      usable > 0 ? "all of which have been tried" : "so there is nobody to ask",
      age > absl::ZeroDuration()
          ? absl::StrCat("; as known ", absl::FormatDuration(absl::Trunc(age, absl::Seconds(1))),
                         " ago, no member has been heard since")
          : ""));
}

}  // namespace cairn::client
