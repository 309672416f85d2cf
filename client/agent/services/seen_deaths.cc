#include "client/agent/services/seen_deaths.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/agent/services/gossip_fallback.h"
#include "client/registry_client.h"
#include "client/snapshot_envelope.h"

namespace cairn::agent {
namespace {

constexpr client::SnapshotFormat kDeathsFormat{"CAIRNGDE", 1, "list of deaths"};
constexpr size_t kMostDeaths = 10'000;
// An agent notices a frozen member only after 20 seconds. A death must be known until then.
constexpr gossip::Millis kTimeToNoticeOutage = 30 * gossip::kSecond;
// The registry needs a moment after the TTL to mark an instance.
constexpr gossip::Millis kTimeToExpire = 5 * gossip::kSecond;
// The time of the file shows the next start whether the outage is recent.
constexpr gossip::Millis kDeathsRefresh = 20 * gossip::kSecond;
constexpr absl::Duration kRecentOutage = absl::Minutes(1);
// So many agents announce a death, on average. If all did, each death would cost a rumour for each agent.
constexpr size_t kWitnesses = 3;

// Agents exchange this hash, so it must never change.
uint64_t KeyOfDeath(const v1::Instance& instance) {
  return gossip::HashOf(absl::StrCat(instance.namespace_(), "\n", instance.service(), "\n", instance.id(),
                                     "\n", client::TargetOf(instance).value_or("")));
}

bool IsAlive(const v1::Instance& gossiped) { return client::IsHealthy(gossiped) && !gossiped.held(); }

}  // namespace

SeenDeaths::SeenDeaths(const GossipPool& pool, AgentLog& log, const std::string& snapshot_dir,
                       gossip::Millis now)
    : pool_(pool),
      log_(log),
      path_(snapshot_dir.empty() ? "" : snapshot_dir + "/deaths.gossip"),
      now_(now),
      away_at_(now),
      saved_at_(now) {
  if (!path_.empty()) Load();
}

void SeenDeaths::Load() {
  const absl::StatusOr<client::SnapshotEnvelope> file =
      client::ReadSnapshotEnvelope(path_, kDeathsFormat, "");
  if (!file.ok()) {
    if (!absl::IsNotFound(file.status()))
      log_.Warn("the list of dead instances cannot be read, and will be written again", {{"file", path_}});
    return;
  }
  saved_ = file->content;
  const bool is_recent = absl::Now() - file->known_at < kRecentOutage;
  for (const absl::string_view line : absl::StrSplit(saved_, '\n', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> fields = absl::StrSplit(line, ' ');
    uint64_t key = 0;
    uint32_t ttl_s = 0;
    if (absl::SimpleAtoi(fields.first, &key) && absl::SimpleAtoi(fields.second, &ttl_s))
      deaths_[key] = {.ttl_s = ttl_s, .noted_at = now_, .met_outage = is_recent, .is_stored = true};
  }
}

void SeenDeaths::Save() {
  std::string content;
  for (const auto& [key, death] : deaths_) {
    if (death.is_stored) absl::StrAppend(&content, key, " ", death.ttl_s, "\n");
  }
  if (path_.empty() || (content == saved_ && (content.empty() || now_ - saved_at_ < kDeathsRefresh))) return;
  saved_at_ = now_;
  saved_ = std::move(content);
  const absl::Status written = client::WriteSnapshotEnvelope(path_, kDeathsFormat, {absl::Now(), "", saved_});
  if (!written.ok()) log_.Warn("the list of dead instances cannot be written", {{"error", written}});
}

void SeenDeaths::Tick(bool registry_is_away, gossip::Millis now) {
  now_ = now;
  if (std::exchange(pool_version_, pool_.version()) != pool_version_) ComparePool();
  if (registry_is_away) {
    away_at_ = now;
    for (auto& [key, death] : deaths_) {
      if (!std::exchange(death.met_outage, true)) ++version_;
      death.is_stored = true;
    }
  } else {
    announced_.clear();
  }
  if (now < next_round_) return;
  next_round_ = now + gossip::kSecond;
  Forget();
  if (registry_is_away) ChooseAnnounced();
  Save();
}

void SeenDeaths::ComparePool() {
  for (const WatchConfig& name : pool_.Names()) seen_.try_emplace(name);
  for (auto each = seen_.begin(); each != seen_.end();) {
    const std::shared_ptr<const client::ServiceState> state = pool_.StateOf(each->first);
    // While the pool is incomplete, a missing instance may be alive.
    if (state != each->second) Compare(pool_.ready() ? each->second.get() : nullptr, *state);
    if (pool_.ready()) each->second = state;
    each = pool_.ready() && state->instances.empty() ? seen_.erase(each) : std::next(each);
  }
}

void SeenDeaths::Compare(const client::ServiceState* before, const client::ServiceState& after) {
  std::set<uint64_t> present;
  for (const v1::Instance& instance : after.instances) {
    const uint64_t key = *present.insert(KeyOfDeath(instance)).first;
    if (IsAlive(instance)) {
      version_ += deaths_.erase(key);
      heard_.erase(key);
    } else if (instance.state() != v1::INSTANCE_STATE_STARTING) {
      Add(instance, /*met_outage=*/false);
    }
  }
  if (before == nullptr) return;
  for (const v1::Instance& instance : before->instances) {
    if (!present.contains(KeyOfDeath(instance))) Add(instance, /*met_outage=*/false);
  }
}

void SeenDeaths::Add(const v1::Instance& instance, bool met_outage) {
  if (deaths_.size() < kMostDeaths &&
      deaths_.try_emplace(KeyOfDeath(instance), Death{instance.ttl_s(), now_, met_outage, met_outage}).second)
    ++version_;
}

void SeenDeaths::Adopt(const client::InstanceSet& cached, const client::InstanceSet& gossiped, bool is_away) {
  if (is_away) {
    for (const auto& [key, agents] : pool_.announced_deaths()) {
      if (heard_.size() < kMostDeaths) heard_.insert(key);
    }
  }
  if (heard_.empty()) return;
  for (const v1::Instance& instance : cached) {
    const uint64_t key = KeyOfDeath(instance);
    if (!heard_.contains(key)) continue;
    const v1::Instance* current = gossiped.Find(instance.id());
    if (current == nullptr || KeyOfDeath(*current) != key || !IsAlive(*current))
      Add(instance, /*met_outage=*/true);
  }
}

void SeenDeaths::Forget() {
  if (now_ - away_at_ > kTimeToExpire) heard_.clear();
  version_ += std::erase_if(deaths_, [this](const auto& each) {
    const Death& death = each.second;
    const gossip::Millis ttl_from = death.met_outage ? std::max(death.noted_at, away_at_) + kTimeToExpire
                                                     : death.noted_at + kTimeToNoticeOutage;
    return now_ >= ttl_from + death.ttl_s * gossip::kSecond;
  });
}

void SeenDeaths::ChooseAnnounced() {
  std::erase_if(announced_, [this](uint64_t key) { return !deaths_.contains(key); });
  if (random_() % pool_.agent_count() >= kWitnesses) return;
  for (const auto& [key, death] : deaths_) {
    if (!pool_.announced_deaths().contains(key)) announced_.insert(key);
  }
}

std::optional<client::InstanceSet> SeenDeaths::Correct(const client::InstanceSet& listed,
                                                       bool is_current) const {
  std::optional<client::InstanceSet> corrected;
  if (deaths_.empty()) return corrected;
  for (const v1::Instance& instance : listed) {
    if (!client::IsHealthy(instance) || ImposedStateOf(instance)) continue;
    const auto death = deaths_.find(KeyOfDeath(instance));
    if (death == deaths_.end() || (is_current && !death->second.met_outage)) continue;
    if (!corrected) corrected = listed;
    v1::Instance dead = instance;
    SetHealth(dead, v1::INSTANCE_STATE_CRITICAL, "gossip has shown it as failed or gone", /*held=*/false);
    corrected->Put(std::move(dead));
  }
  return corrected;
}

}  // namespace cairn::agent
