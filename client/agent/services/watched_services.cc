#include "client/agent/services/watched_services.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/agent/shared/boot_time.h"
#include "client/registry_client.h"

namespace cairn::agent {
namespace {

using client::Json;
using client::ServiceState;

// An election or a change of member takes less, and the registry then stays the only source.
constexpr std::chrono::seconds kFallbackAfter{5};

bool HasLogin(const client::ClientOptions& options) {
  return !options.user.empty() || !options.token_file.empty() || !options.cert_file.empty();
}

const char* SourceName(ServiceState::Source source) {
  switch (source) {
    case ServiceState::Source::kNone:
      return "none";
    case ServiceState::Source::kSnapshot:
      return "snapshot";
    case ServiceState::Source::kCluster:
      return "cluster";
  }
  return "";
}

// Returns NAMESPACE,SERVICE.snapshot. Bytes of the service's name that a plain name cannot have are written
// as %XX. If the result is too long for a file system, a hash replaces its end.
std::string SnapshotFileName(const WatchConfig& watch) {
  constexpr size_t kLongestStem = 242;  // 255 bytes with ".snapshot" and the ".new" of the temporary file
  std::string stem = watch.name_space + ",";
  for (const char c : watch.service) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || absl::StrContains("._-:@+~", c)) {
      stem.push_back(c);
    } else {
      absl::StrAppendFormat(&stem, "%%%02X", byte);
    }
  }
  if (stem.size() > kLongestStem) {
    const XXH128_hash_t hash = XXH3_128bits(stem.data(), stem.size());
    const std::string end = absl::StrFormat(",%016x%016x", hash.high64, hash.low64);
    stem.resize(kLongestStem - end.size());
    stem += end;
  }
  return stem + ".snapshot";
}

}  // namespace

bool Matches(const v1::Instance& instance, const v1::Selector& selector) {
  const auto has_tag = [&](const std::string& tag) {
    return std::find(instance.tags().begin(), instance.tags().end(), tag) != instance.tags().end();
  };
  const auto has_pair = [&](const auto& pair) {
    const auto found = instance.metadata().find(pair.first);
    return found != instance.metadata().end() && found->second == pair.second;
  };
  return std::all_of(selector.tags().begin(), selector.tags().end(), has_tag) &&
         std::all_of(selector.metadata().begin(), selector.metadata().end(), has_pair) &&
         (selector.version().empty() || selector.version() == instance.version()) &&
         (selector.zone().empty() || selector.zone() == instance.zone()) &&
         (!selector.only_healthy() || client::IsHealthy(instance));
}

WatchedServices::WatchedServices(client::Client& client, const GossipPool* pool, AgentLog& log,
                                 const AgentConfig& config, std::function<void()> on_change)
    : client_(client),
      pool_(pool),
      has_cluster_(config.has_cluster),
      follows_own_(config.gossip || config.mdns),
      log_(log),
      snapshot_dir_(config.snapshot_dir),
      on_change_(std::move(on_change)),
      deaths_(pool != nullptr && has_cluster_
                  ? std::make_unique<SeenDeaths>(*pool, log, snapshot_dir_, BootTime())
                  : nullptr) {}

const WatchedServices::Followed* WatchedServices::Find(const WatchConfig& watch) const {
  const auto found = followed_.find(watch);
  return found != followed_.end() && found->second.is_watched ? &found->second : nullptr;
}

std::shared_ptr<const ServiceState> WatchedServices::StateOf(const WatchConfig& watch) const {
  if (!has_cluster_) return pool_->StateOf(watch);
  const Followed* followed = Find(watch);
  if (followed == nullptr) return nullptr;
  return followed->merged != nullptr ? followed->merged : followed->resolver->state();
}

std::vector<WatchConfig> WatchedServices::Names() const {
  if (!has_cluster_) return pool_->Names();
  std::vector<WatchConfig> names;
  for (const auto& [watch, followed] : followed_) {
    if (followed.is_watched) names.push_back(watch);
  }
  return names;
}

bool WatchedServices::UpdateFallbacks() {
  if (deaths_ == nullptr) return false;
  bool changed = false;
  for (auto& [watch, followed] : followed_) {
    if (followed.is_watched) changed |= UpdateFallback(watch, followed);
  }
  return changed;
}

// A watch that the cluster refuses is silent too, and shows no outage.
bool WatchedServices::Tick() {
  std::optional<bool> is_away;
  for (const auto& [watch, followed] : followed_) {
    if (followed.resolver->watch_status().ok()) is_away = is_away.value_or(true) && IsAway(followed);
  }
  deaths_->Tick(is_away.value_or(false), BootTime());
  return UpdateFallbacks();
}

std::vector<uint64_t> WatchedServices::DeathsToAnnounce() const { return deaths_->announced(); }

// An old snapshot does not show that the cluster is away, so a new watch gets its time too.
bool WatchedServices::IsAway(const Followed& followed) {
  return followed.resolver->age() >= absl::FromChrono(kFallbackAfter) &&
         std::chrono::steady_clock::now() - followed.started_at >= kFallbackAfter;
}

bool WatchedServices::UpdateFallback(const WatchConfig& watch, Followed& followed) {
  const client::ServiceResolver& resolver = *followed.resolver;
  const std::shared_ptr<const ServiceState> cached = resolver.state();
  const std::shared_ptr<const ServiceState> gossiped = pool_->StateOf(watch);
  const bool is_away = IsAway(followed);
  if (is_away || cached != followed.cached)
    deaths_->Adopt(cached->instances, gossiped->instances, is_away && resolver.watch_status().ok());
  // A login or a refusal shows that the cluster checks rights. The gossip key must not replace them.
  const bool may_add = !HasLogin(client_.options()) && resolver.watch_status().ok();
  const bool has_new_list = cached != followed.cached || gossiped != followed.gossiped;
  const bool is_new =
      has_new_list || may_add != followed.may_add || deaths_->version() != followed.deaths_version;
  followed.cached = cached;
  followed.gossiped = gossiped;
  followed.may_add = may_add;
  followed.deaths_version = deaths_->version();
  if (has_new_list) followed.fallback.NoteOwners(cached->instances, gossiped->instances);

  // Without a cached list, the agent would miss all instances that no agent owns.
  const bool falls_back = is_away && cached->source != ServiceState::Source::kNone && pool_->ready();
  const bool flips = falls_back != std::exchange(followed.falls_back, falls_back);
  if (flips) {
    falls_back
        ? log_.Warn("the registry is silent; gossip keeps the health current", {{"service", watch.service}})
        : log_.Info("gossip no longer decides the health", {{"service", watch.service}});
  } else if (!is_new) {
    return false;
  }
  std::optional<client::InstanceSet> instances =
      deaths_->Correct(cached->instances, !is_away && cached->source == ServiceState::Source::kCluster);
  if (falls_back)
    instances =
        followed.fallback.Merge(instances ? *instances : cached->instances, gossiped->instances, may_add);
  // The death may be a mistake of an agent that gossip does not reach, so the last instances stay in use.
  if (!falls_back && instances && std::ranges::none_of(*instances, client::IsHealthy)) instances.reset();
  if (!falls_back && instances && (flips || followed.merged == nullptr))
    log_.Info("instances that died during the outage stay critical for their TTL",
              {{"service", watch.service}});
  if (!instances) return std::exchange(followed.merged, nullptr) != nullptr;
  // During the fall-back the source is not kSnapshot, because rendered files must follow the list.
  const ServiceState::Source source = falls_back ? ServiceState::Source::kCluster : cached->source;
  followed.merged =
      std::make_shared<ServiceState>(ServiceState{source, cached->revision, *std::move(instances)});
  return true;
}

void WatchedServices::ImposeStates(std::vector<v1::Instance>& own) const {
  for (v1::Instance& instance : own) {
    const auto followed = followed_.find({instance.namespace_(), instance.service()});
    if (followed == followed_.end() || instance.state() == v1::INSTANCE_STATE_DRAINING) continue;
    const std::shared_ptr<const ServiceState> state = followed->second.resolver->state();
    if (const v1::Instance* registered = state->instances.Find(instance.id()))
      instance.set_state(ImposedStateOf(*registered).value_or(instance.state()));
  }
}

bool WatchedServices::Knows(const WatchConfig& watch) const {
  const std::shared_ptr<const ServiceState> state = StateOf(watch);
  // While gossip is incomplete, some instances are better than none. An empty list could be wrong.
  return state != nullptr && (state->source != ServiceState::Source::kNone || !state->instances.empty());
}

bool WatchedServices::AnswersByGossip(const WatchConfig& watch) const {
  const Followed* followed = Find(watch);
  return !has_cluster_ || (followed != nullptr && followed->falls_back);
}

const char* WatchedServices::SourceOf(const WatchConfig& watch) const {
  if (AnswersByGossip(watch)) return "gossip";
  const Followed* followed = Find(watch);
  return followed != nullptr && followed->resolver->age() > absl::ZeroDuration() ? "cache" : "registry";
}

std::string WatchedServices::FileOf(const WatchConfig& watch) const {
  return snapshot_dir_.empty() ? "" : absl::StrCat(snapshot_dir_, "/", SnapshotFileName(watch));
}

void WatchedServices::Set(const std::vector<WatchConfig>& watches, const std::vector<ServiceConfig>& own) {
  if (!has_cluster_) return;
  const std::set<WatchConfig> watched(watches.begin(), watches.end());
  std::set<WatchConfig> wanted = watched;
  if (follows_own_) {
    for (const ServiceConfig& each : own)
      wanted.insert({each.instance.namespace_(), each.instance.service()});
  }
  for (auto each = followed_.begin(); each != followed_.end();) {
    if (wanted.count(each->first) > 0) {
      ++each;
    } else {
      log_.Info("no longer watched", {{"service", each->first.service}});
      each = followed_.erase(each);
    }
  }
  for (const WatchConfig& watch : wanted) {
    if (!followed_.contains(watch)) Follow(watch);
  }
  for (auto& [watch, followed] : followed_) followed.is_watched = watched.contains(watch);
  UpdateFallbacks();
}

void WatchedServices::Follow(const WatchConfig& watch) {
  const auto log_watch = [&log = log_, service = watch.service](const absl::Status& status) {
    if (status.ok()) return log.Info("the watch runs again", {{"service", service}});
    log.Error("the watch was refused; the agent keeps the known instances and tries again",
              {{"service", service}, {"error", status}});
  };
  absl::StatusOr<std::unique_ptr<client::ServiceResolver>> resolver =
      client::ServiceResolver::Start(client_, {.name_space = watch.name_space,
                                               .service = watch.service,
                                               .client_name = "cairn agent",
                                               .snapshot_file = FileOf(watch),
                                               .on_change = [this](const ServiceState&) { on_change_(); },
                                               .on_watch_status = log_watch});
  if (!resolver.ok()) {
    log_.Error("cannot be watched", {{"service", watch.service}, {"error", resolver.status()}});
    return;
  }
  if (const absl::Status& snapshot = (*resolver)->snapshot_status(); !snapshot.ok()) {
    log_.Warn("its snapshot cannot be used, and will be written anew",
              {{"service", watch.service}, {"error", snapshot}});
  }
  const auto state = (*resolver)->state();
  log_.Info("watched", {{"service", watch.service},
                        {"known_from", SourceName(state->source)},
                        {"instances", state->instances.size()}});
  followed_[watch].resolver = *std::move(resolver);
}

absl::Status WatchedServices::CheckAnswerable(const WatchConfig& what, const v1::ReadOptions& read) const {
  if (!has_cluster_) {
    if (read.min_revision() != 0 || read.max_age_ms() != 0) {
      return absl::InvalidArgumentError(
          "min_revision and max_age_ms need a cluster, and this agent has none");
    }
    if (Knows(what)) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("nothing is known of service '", what.service,
                                               "' yet: the agent has not learnt the whole pool"));
  }
  const Followed* found = Find(what);
  if (found == nullptr) {
    return absl::NotFoundError(absl::StrCat("this agent does not watch service '", what.service,
                                            "' in namespace '", what.name_space, "'"));
  }
  const std::shared_ptr<const ServiceState> state = found->resolver->state();
  const absl::Duration age = found->resolver->age();
  if (state->source == ServiceState::Source::kNone) {
    if (const absl::Status refusal = found->resolver->watch_status(); !refusal.ok()) {
      return absl::UnavailableError(absl::StrCat("the cluster refuses the agent's watch of service '",
                                                 what.service, "': ", refusal.message()));
    }
    return absl::UnavailableError(absl::StrCat("nothing is known of service '", what.service,
                                               "' yet: no member has answered, and there is no snapshot"));
  }
  const uint64_t max_age_ms = read.max_age_ms();
  if (max_age_ms != 0 && age > absl::Milliseconds(max_age_ms)) {
    return absl::UnavailableError(absl::StrCat("what is known of service '", what.service, "' is ",
                                               absl::FormatDuration(absl::Trunc(age, absl::Milliseconds(1))),
                                               " old"));
  }
  if (read.min_revision() > state->revision) {
    return absl::UnavailableError(
        absl::StrCat("service '", what.service, "' is known as of revision ", state->revision));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::DiscoverResponse> WatchedServices::Discover(const v1::DiscoverRequest& request) const {
  const WatchConfig what{request.namespace_().empty() ? "default" : request.namespace_(), request.service()};
  if (absl::Status answerable = CheckAnswerable(what, request.read()); !answerable.ok()) return answerable;
  const std::shared_ptr<const ServiceState> state = StateOf(what);
  const absl::Duration age = has_cluster_ ? followed_.at(what).resolver->age() : absl::ZeroDuration();
  v1::DiscoverResponse response;
  response.mutable_header()->set_revision(state->revision);
  response.mutable_header()->set_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(age)));
  response.set_degraded((AnswersByGossip(what) && pool_->degraded()) ||
                        std::ranges::any_of(state->instances, &v1::Instance::held));
  for (const v1::Instance& instance : state->instances) {
    if (!Matches(instance, request.selector())) continue;
    if (request.limit() != 0 && response.instances_size() == static_cast<int>(request.limit())) {
      response.set_more(true);
      break;
    }
    *response.add_instances() = instance;
  }
  return response;
}

Json WatchedServices::Report() const {
  Json report = Json::array();
  for (const auto& [watch, followed] : followed_) {
    const client::ServiceResolver* resolver = followed.resolver.get();
    const auto state = resolver->state();
    Json each = {{"namespace", watch.name_space},
                 {"service", watch.service},
                 {"known_from", SourceName(state->source)},
                 {"revision", state->revision},
                 {"instances", state->instances.size()}};
    if (state->source != ServiceState::Source::kNone)
      each["age_ms"] = absl::ToInt64Milliseconds(resolver->age());
    if (followed.is_watched && state->source != ServiceState::Source::kNone) each["source"] = SourceOf(watch);
    if (const absl::Status refusal = resolver->watch_status(); !refusal.ok()) {
      each["watch_error"] = std::string(refusal.message());
    }
    if (const absl::Status snapshot = resolver->snapshot_status(); !snapshot.ok()) {
      each["snapshot_error"] = std::string(snapshot.message());
    }
    report.push_back(std::move(each));
  }
  return report;
}

}  // namespace cairn::agent
