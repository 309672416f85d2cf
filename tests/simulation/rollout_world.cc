#include "tests/simulation/rollout_world.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/lifetime.h"
#include "server/services/config/service/config_service.h"

namespace cairn::sim {
namespace {

constexpr char kRolledOut[] = "acme/prod/base";
constexpr int kFleetSizes[] = {1, 2, 3, 6, 12, 40, 200}, kBakesS[] = {30, 120, 600};
constexpr int kChildren[] = {0, 1, 2, 9};

std::string ChildName(int space) { return absl::StrCat("acme/prod/c", space); }

}  // namespace

struct RolloutWorld::Served {
  Served(RolloutWorld& of, size_t member) : world(of), node(of.members_[member]->node()) {}

  // The id of a fetcher's instance is its address.
  server::ConfigOptions Options() {
    server::ConfigOptions options;
    options.wall_clock_ms = [this] { return 1 + absl::ToInt64Milliseconds(world.scheduler_.now()); };
    options.find_instance = [this](const server::WatchedService&, std::string_view id) {
      const auto found = world.instances_.find(std::string(id));
      return found == world.instances_.end() ? std::nullopt : std::optional(found->second.health);
    };
    options.visit_instances = [this](const server::WatchedService&, const server::InstanceVisitor& visit) {
      for (const auto& [id, instance] : world.instances_) visit(id, id, instance.health);
    };
    options.ask_metric = [this](const server::MetricQuestion& question, auto done) {
      const server::MetricValue value =
          world.prometheus.ValueAt(question.time_ms.has_value() ? world.started_at_ : world.now_);
      world.scheduler_.After(absl::Milliseconds(value.ok() ? 50 : 5000),
                             lifetime.Guard([this, value, done = std::move(done)]() mutable {
                               loop.Post([value, done = std::move(done)]() mutable { done(value); });
                             }));
    };
    return options;
  }

  RolloutWorld& world;
  server::Node& node;
  server::Loop& loop = node.loop();
  Lifetime lifetime;
  server::ConfigService config{node, node.queries(), Options()};
};

struct RolloutWorld::Connection final : server::TableWatchSink {
  bool OnResponse(std::shared_ptr<const std::string> bytes) override {
    v1::WatchConfigResponse response;
    if (response.ParseFromString(*bytes) && !response.version().empty()) last = response;
    return true;
  }
  void OnEnd(absl::Status) override { has_ended = true; }
  bool CheckPeer() override { return answers_pings; }

  size_t member = 0;
  int heard_at = 0;
  v1::WatchConfigResponse last;
  bool has_ended = false, answers_pings = true;
  std::unique_ptr<server::TableWatch> watch;
};

// Any 21 seeds in a row have each size with each bake.
RolloutWorld::RolloutWorld(uint64_t seed, Setup with)
    : dice_(seed),
      setup(std::move(with)),
      size(kFleetSizes[seed % 7]),
      bake(kBakesS[seed % 3]),
      members_(MakeFounders(3, scheduler_, network_, dice_, /*times_slower=*/4)),
      served_(3) {
  for (size_t member = 0; member < members_.size(); ++member) StartMember(member);
  Pass(absl::Seconds(20));
  v1::PublishRequest request;
  request.set_namespace_(kRolledOut);
  request.mutable_edit()->add_set()->set_key("old");
  CAIRN_CHECK(Publish(request).ok());
  request.mutable_edit()->mutable_parents()->add_parents()->set_namespace_(kRolledOut);
  for (const int child : kChildren) {
    request.set_namespace_(ChildName(child));
    CAIRN_CHECK(Publish(request).ok());
  }
  for (int small = std::min(size, Between(1, 3)) - 1; small > 0; --small)
    spaces.insert(spaces.begin(), static_cast<size_t>(Between(1, std::clamp(size / 3, 1, 3))), small);
  spaces.resize(static_cast<size_t>(size));
  for (int slot = 0; slot < size && setup.has_pods; ++slot) Start(spaces[static_cast<size_t>(slot)], slot);
}

RolloutWorld::~RolloutWorld() {
  for (const auto& [time, script] : agenda_) script.destroy();
  for (size_t member = 0; member < members_.size(); ++member) {
    if (std::exchange(served_[member], nullptr) != nullptr) members_[member]->Crash(/*silent=*/false);
  }
}

void RolloutWorld::Pass(absl::Duration time) {
  bool is_over = false;
  scheduler_.After(time, [&is_over] { is_over = true; });
  while (!is_over) scheduler_.RunNext();
}

v1::Rollout RolloutWorld::Play() {
  for (; now_ < 10'000; ++now_) {
    while (!agenda_.empty() && agenda_.begin()->first <= now_)
      agenda_.extract(agenda_.begin()).mapped().resume();
    for (Run* run : Living()) Live(*run);
    AgeInstances();
    if (now_ >= 0 && rollout_id_ == 0) {
      v1::PublishRequest request;
      request.set_namespace_(kRolledOut);
      request.mutable_edit()->add_set()->set_key("new");
      request.mutable_rollout()->set_bake_s(static_cast<uint32_t>(bake));
      request.mutable_rollout()->set_repair(setup.is_repair);
      // As an operator would, leave out a service that has no running instance.
      const bool is_up = std::ranges::any_of(
          Living(), [](const Run* run) { return run->slot >= 0 && !run->version.empty(); });
      if (has_service_ && is_up) request.mutable_rollout()->mutable_guard()->set_service("shop");
      if (setup.has_metric) {
        v1::RolloutMetric& metric = *request.mutable_rollout()->mutable_guard()->add_metrics();
        metric.set_name("errors");
        metric.set_query(absl::StrCat("failing_share[", prometheus.range(), "s]"));
        metric.set_max(0.05);
      }
      started_at_ = now_;
      Publish(request).IgnoreError();  // The leader may be away, and the next second tries again.
      rollout_id_ = Status().id();
    }
    Pass(absl::Seconds(1));
    if (rollout_id_ != 0 && Status().state() != v1::ROLLOUT_STATE_RUNNING) break;
  }
  return Status();
}

absl::Status RolloutWorld::Publish(v1::PublishRequest request) {
  std::optional<absl::Status> answer;
  served_[asked_]->config.Publish(Caller::Anonymous(), std::move(request),
                                  [&answer](const auto& response) { answer = response.status(); });
  while (!answer.has_value()) scheduler_.RunNext();
  return *answer;
}

v1::Rollout RolloutWorld::Status() {
  v1::GetRolloutRequest request;
  request.set_namespace_(kRolledOut);
  request.mutable_read()->set_stale(true);
  std::optional<v1::Rollout> answer;
  served_[asked_]->config.GetRollout(
      Caller::Anonymous(), request, [&answer](const auto& response) { answer = response.value().rollout(); });
  while (!answer.has_value()) scheduler_.RunNext();
  return *answer;
}

// --- Programs ---

std::vector<RolloutWorld::Run*> RolloutWorld::Living() {
  std::vector<Run*> living;
  for (Run& run : runs_) {
    if (run.is_alive) living.push_back(&run);
  }
  return living;
}

std::vector<RolloutWorld::Run*> RolloutWorld::Some(double share) {
  std::vector<Run*> found;
  for (const auto& [slot, run] : slots) {
    if (!run->is_alive) continue;
    found.push_back(run);
    std::swap(found.back(), found[dice_.Below(found.size())]);
  }
  found.resize(std::min(
      found.size(),
      std::max<size_t>(1, static_cast<size_t>(std::lround(share * static_cast<double>(found.size()))))));
  return found;
}

RolloutWorld::Run& RolloutWorld::Start(int space, int slot, const std::string& id, int restarts) {
  const bool keeps_name = slot >= 0 && (platform == Platform::kStatefulSet || platform == Platform::kSystemd);
  const int serial = next_id++, number = keeps_name ? slot : 10'000 + serial;
  const std::string name =
      setup.fetches ? absl::StrCat("10.0.", number / 256, ".", number % 256) : absl::StrCat("web-", number);
  Run& run = runs_.emplace_back(Run{id.empty() ? name : id, space, slot, restarts, serial});
  run.connects_at = now_;
  if (slot >= 0) slots[slot] = &run;
  Trouble(run, "boot", slot >= 0 ? boot : 1);
  return run;
}

RolloutScript RolloutWorld::Trouble(Run& run, std::string name, int seconds) {
  run.troubles.insert(name);
  co_await For(seconds);
  run.troubles.erase(name);
}

void RolloutWorld::End(Run& run, bool says_goodbye, bool restarts) {
  if (!std::exchange(run.is_alive, false)) return;
  if (says_goodbye && !setup.fetches) Report(run, /*closing=*/true);
  Disconnect(run, 0);
  if (const auto own = instances_.find(run.id); own != instances_.end() && own->second.serial == run.serial) {
    own->second.silent_since = own->second.silent_since.value_or(now_);
    if (says_goodbye) instances_.erase(own);
  }
  if (restarts && platform != Platform::kBare) Restart(run);
}

RolloutScript RolloutWorld::Restart(Run& run) {
  const int back_off = run.restarts == 0 ? 0 : std::min(300, 5 << std::min(run.restarts, 6));
  const int pause = platform == Platform::kSystemd ? 5
                    : platform == Platform::kEcs   ? Between(15, 60)
                                                   : back_off + Between(1, 4);
  co_await For(pause);
  if (slots.contains(run.slot) && slots[run.slot] == &run)
    Start(run.space, run.slot, platform == Platform::kEcs ? "" : run.id, run.restarts + 1);
}

void RolloutWorld::Live(Run& run) {
  // Members notice a missing answer to their ping after 13 seconds, and close the connection after 30.
  if (run.hangs_since.has_value()) {
    if (run.connection != nullptr) run.connection->answers_pings = now_ < *run.hangs_since + 13;
    if (now_ > *run.hangs_since + 30) Disconnect(run, 0);
    if (instances_.contains(run.id)) instances_[run.id].silent_since = run.hangs_since;
    return;
  }
  setup.fetches ? Fetch(run) : Follow(run);
  if (run.version.empty() || !run.is_alive) return;
  const bool is_healthy = run.troubles.empty();
  if (setup.has_metric && is_healthy && now_ > -200)
    prometheus.Serve(now_, run.serial, run.failing_share, dice_);
  const std::string verdict = absl::StrCat(run.version, run.rejects, run.needs_restart, is_healthy);
  if (run.connection != nullptr && !run.connection->last.version().empty() &&
      std::exchange(run.reported, verdict) != verdict)
    Report(run, /*closing=*/false);
  if (run.slot < 0 || !has_service_) return;
  Instance& instance = instances_[run.id];
  if (instance.serial > run.serial) return;
  if (instance.serial != run.serial)
    instance = {{.create_revision = rollout_id_ == 0 ? 0 : rollout_id_ + run.serial,
                 .recheck = absl::Seconds(setup.fetches ? 30 : 10),
                 .generation = run.serial},
                run.serial};
  instance.health.is_healthy = is_healthy;
  instance.health.has_failed = !is_healthy && !run.troubles.contains("boot");
}

// An instance expires after its TTL, and is removed 30 seconds later.
void RolloutWorld::AgeInstances() {
  for (auto& [id, instance] : instances_) {
    if (absl::Seconds(now_ - instance.silent_since.value_or(now_)) < instance.health.recheck) continue;
    instance.health.is_healthy = false;
    instance.health.has_failed = instance.health.is_silent = true;
  }
  std::erase_if(instances_, [this](const auto& entry) {
    return absl::Seconds(now_ - entry.second.silent_since.value_or(now_) - 30) > entry.second.health.recheck;
  });
}

void RolloutWorld::Take(Run& run, const std::string& version) {
  const bool is_first = std::exchange(run.version, version).empty();
  const bool gets_release = version.ends_with("base@2") && !std::exchange(run.has_release, true);
  if (is_first) run.began_on_release = gets_release;
  if (is_first && on_start) on_start(*this, run);
  if (gets_release) run.troubles.erase("old release");
  if (gets_release) run.failing_share = 0;
  if (gets_release && setup.release) setup.release(*this, run);
}

// As the libraries do, a program leaves a frozen member after about 15 seconds.
void RolloutWorld::Follow(Run& run) {
  if (run.connection == nullptr && now_ >= run.connects_at) {
    const auto connection = std::make_shared<Connection>();
    connection->member = AnyMember();
    connection->heard_at = now_;
    v1::WatchConfigRequest request;
    request.set_namespace_(ChildName(run.space));
    request.mutable_client()->set_id(run.id);
    request.mutable_client()->set_run_id(absl::StrCat(run.serial));
    request.set_after_revision(run.revision);
    auto watch =
        served_[connection->member]->config.Watch(Caller::Anonymous(), request, "", connection.get());
    if (!watch.ok()) return;
    connection->watch = *std::move(watch);
    run.connection = connection;
    run.reported.clear();
    Pass(absl::Milliseconds(2));
  }
  Connection* open = run.connection.get();
  if (open == nullptr) return;
  if (Serves(open->member)) open->heard_at = now_;
  if (open->has_ended || now_ > open->heard_at + 15) return Disconnect(run, Between(1, 3));
  if (open->last.version().empty()) return;
  run.revision = open->last.header().revision();
  Take(run, open->last.version());
}

// It does what Spring's API does for a request.
void RolloutWorld::Fetch(Run& run) {
  if (now_ < run.connects_at) return;
  run.connects_at = now_ + 60 - (run.version.empty() ? Between(0, 59) : 0);
  server::Config& config = served_[AnyMember()]->config;
  server::ConfigFetch fetch{ChildName(run.space), {}, run.id + ":4711"};
  fetch.client.set_id(run.id);
  for (const absl::Duration asked_at = scheduler_.now(); config.AwaitsPlace(fetch, asked_at);)
    Pass(absl::Milliseconds(50));
  v1::GetConfigRequest request;
  request.set_namespace_(fetch.name_space);
  request.mutable_read()->set_stale(true);
  *request.mutable_client() = fetch.client;
  std::optional<std::string> version;
  config.Get(Caller::Anonymous(), request, fetch.peer_address, [&](const auto& response) {
    version = response.value().version();
    config.NoteFetch(fetch);
  });
  while (!version.has_value()) scheduler_.RunNext();
  Take(run, *version);
}

void RolloutWorld::Disconnect(Run& run, int seconds) {
  const std::shared_ptr<Connection> left = std::exchange(run.connection, nullptr);
  if (left != nullptr && !Serves(left->member)) unnoticed_.push_back(left);
  run.connects_at = now_ + seconds;
}

void RolloutWorld::Report(const Run& run, bool closing) {
  v1::ReportConfigRequest request;
  request.set_namespace_(ChildName(run.space));
  request.set_client_id(run.id);
  request.set_run_id(absl::StrCat(run.serial));
  request.set_version(run.version);
  request.set_rejected(run.rejects);
  request.set_needs_restart(run.needs_restart);
  request.set_unhealthy(!run.troubles.empty() && !(has_service_ && run.slot >= 0));
  request.set_closing(closing);
  const Connection* open = run.connection.get();
  served_[open != nullptr && Serves(open->member) ? open->member : asked_]->config.Report(
      Caller::Anonymous(), request, [](const auto&) {});
}

// --- Members ---

bool RolloutWorld::Serves(size_t member) const {
  return served_[member] != nullptr && !members_[member]->paused();
}

size_t RolloutWorld::AnyMember() {
  const size_t member = dice_.Below(members_.size());
  return Serves(member) ? member : asked_;
}

void RolloutWorld::StartMember(size_t member) {
  members_[member]->Start();
  served_[member] = std::make_unique<Served>(*this, member);
}

RolloutScript RolloutWorld::LoseMember(int seconds) {
  const size_t member = (asked_ + 1 + dice_.Below(2)) % members_.size();
  const bool freezes = dice_.Below(3) == 0;
  if (!freezes) served_[member].reset();
  freezes ? members_[member]->Pause() : members_[member]->Crash(/*silent=*/dice_.Chance(0.5));
  co_await For(seconds);
  freezes ? members_[member]->Resume() : StartMember(member);
  unnoticed_.clear();
}

}  // namespace cairn::sim
