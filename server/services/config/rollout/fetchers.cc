#include "server/services/config/rollout/fetchers.h"

#include <algorithm>
#include <set>

#include "server/services/config/limits.h"

namespace cairn::server {
namespace {

using internal::ConfigFetcher;

constexpr absl::Duration kServiceIsFresh = absl::Seconds(1);

// Writes ConfigTotals.fetchers, with each address once.
class FetcherList {
 public:
  FetcherList(const std::string& name_space, absl::Duration now, internal::ConfigTotals& totals)
      : name_space_(name_space), now_(now), totals_(totals) {}

  // Returns null if it leaves the address out.
  ConfigFetcher* Add(const RecentFetches::Fetch& fetch, bool has_instance, bool is_selected = false,
                     ConfigFetcher::State state = ConfigFetcher::BEHIND) {
    // An application may run for weeks on one fetch. Its instance shows that it is still there.
    if (!has_instance && state == ConfigFetcher::BEHIND && now_ - fetch.at > config_limits::kFetchCountsFor)
      return nullptr;
    const uint64_t hash = ConfigClientHash(fetch.identity.id);
    if (listed_.size() >= config_limits::kGoneNamed || !listed_.insert(hash).second) return nullptr;
    ConfigFetcher& added = *totals_.add_fetchers();
    added.set_hash(hash);
    added.set_is_selected(is_selected);
    added.set_state(state);
    added.set_has_instance(has_instance);
    added.set_is_person(fetch.is_person);
    // Name no client of a child, because a reader of the rollout may have no right on the child.
    if (fetch.name_space == name_space_ && named_++ < storage::config_limits::kIdsKept)
      added.set_address(fetch.identity.id);
    return &added;
  }

 private:
  const std::string& name_space_;
  const absl::Duration now_;
  internal::ConfigTotals& totals_;
  absl::flat_hash_set<uint64_t> listed_;
  size_t named_ = 0;
};

// An address can fetch from several members. The first one that lists it judges it, and the lower id wins a
// tie.
absl::flat_hash_set<uint64_t> JudgedElsewhere(const ConfigNamespace& rollout, uint64_t own_member) {
  absl::flat_hash_set<uint64_t> claimed, elsewhere;
  for (const auto& [member, totals] : rollout.totals) {
    for (const ConfigFetcher& each : totals.fetchers()) {
      if (each.state() == ConfigFetcher::JUDGED && claimed.insert(each.hash()).second && member != own_member)
        elsewhere.insert(each.hash());
    }
  }
  return elsewhere;
}

}  // namespace

// A crashed run can leave its instance behind under another id, so prefer the instances that send heartbeats.
const RolloutFetchers::Instance* RolloutFetchers::Service::At(const ConfigIdentity& client) const {
  namespace ip = boost::asio::ip;
  if (!client.address.has_value()) return nullptr;
  ip::address address = *client.address;
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
  const auto [first, last] = instances.equal_range(address);
  const auto lives = [](const auto& entry) { return !entry.second.health.is_silent; };
  return std::count_if(first, last, lives) == 1 ? &std::find_if(first, last, lives)->second : nullptr;
}

const RolloutFetchers::Service& RolloutFetchers::Read(const v1::RolloutGuard& guard, absl::Duration max_age) {
  const absl::Duration now = loop_.Now();
  std::erase_if(services_, [now](const auto& entry) { return now - entry.second.read_at > kServiceIsFresh; });
  const auto [entry, is_new] = services_.try_emplace({guard.service_namespace(), guard.service()});
  Service& service = entry->second;
  if (!is_new && now - service.read_at < max_age) return service;
  service = {{}, now};
  if (guard.service().empty() || !visit_instances_) return service;
  visit_instances_(ServiceOf(guard),
                   [&service](const std::string& id, const std::string& host, const InstanceHealth& health) {
                     boost::system::error_code is_a_name;
                     const auto address = boost::asio::ip::make_address(host, is_a_name);
                     if (!is_a_name) service.instances.emplace(address, Instance{id, health});
                   });
  return service;
}

std::vector<const RecentFetches::Fetch*> RolloutFetchers::FetchesOf(const std::string& name_space) const {
  std::vector<const RecentFetches::Fetch*> found;
  std::set<std::string> seen;
  for (std::vector<std::string> names = {name_space}; !names.empty() && !recent_.by_namespace().empty();) {
    const std::string name = std::move(names.back());
    names.pop_back();
    if (!seen.insert(name).second) continue;
    for (std::string& child : catalog_.ChildrenOf(name)) names.push_back(std::move(child));
    const auto addresses = recent_.by_namespace().find(name);
    if (addresses == recent_.by_namespace().end()) continue;
    for (const auto& [address, fetch] : addresses->second) found.push_back(&*fetch);
  }
  return found;
}

// Until a selected client has fetched the target, it counts as one that needs a restart.
RolloutClient RolloutFetchers::ClientOf(const ConfigNamespace& rollout, const RecentFetches::Fetch& fetch,
                                        const Instance& instance) {
  const int64_t id = rollout.head.rollout().id();
  const uint64_t client = ConfigClientHash(fetch.identity.id);
  const bool has_target = std::ranges::count(fetch.rollouts, id) > 0;
  return {.name_space = fetch.name_space,
          .identity = fetch.identity,
          .instance_id = instance.id,
          .client = client,
          .run = ConfigRunHash(client, ""),
          .opened_at = fetch.at,
          .is_start = instance.health.create_revision > id,
          .only_fetches = true,
          .is_selected = has_target || rollout.Selects(fetch.name_space, fetch.identity),
          .has_target = has_target,
          .version = "fetched",
          .state = v1::CONFIG_CLIENT_STATE_APPLIED,
          .has_reported = true,
          .needs_restart = !has_target};
}

bool RolloutFetchers::IsStarting(const ConfigNamespace& rollout, const ConfigIdentity& client) {
  return !rollout.guard.service().empty() && Read(rollout.guard, kServiceIsFresh).At(client) == nullptr;
}

bool RolloutFetchers::HasInstances(const WatchedService& service) const {
  bool has_any = false;
  if (visit_instances_) visit_instances_(service, [&has_any](const auto&...) { has_any = true; });
  return has_any;
}

void RolloutFetchers::Note(const ConfigFetch& fetch) {
  RecentFetches::Fetch noted{fetch.name_space, ConfigIdentity::Of(fetch.client, fetch.peer_address), 0,
                             loop_.Now(), fetch.is_person};
  const ConfigChain chain = catalog_.ChainFor(fetch.name_space, noted.identity);
  noted.release = chain.releases.front().number;
  for (const ConfigChain::Given& given : chain.given) noted.rollouts.push_back(given.rollout);
  if (!recent_.Add(noted)) return;
  // Note the health now, because the instance may have failed by the next count.
  for (const ConfigChain::Given& given : chain.given) {
    const ConfigNamespace& rollout = *catalog_.FindRollout(given.target.name_space, given.rollout);
    const Instance* instance = Read(rollout.guard, kServiceIsFresh).At(noted.identity);
    if (instance == nullptr) continue;
    RolloutClient before = ClientOf(rollout, noted, *instance);
    before.has_target = false;
    runs_.OnTarget(rollout, before);
  }
}

void RolloutFetchers::Count(const ConfigNamespace& rollout, std::vector<RolloutClient>& clients,
                            internal::ConfigTotals& totals) {
  const internal::ConfigRolloutRecord& record = rollout.head.rollout();
  std::vector<const RecentFetches::Fetch*> fetches = FetchesOf(rollout.name);
  const FetcherSum known = rollout.Fetchers();
  if (fetches.empty() && !known.HasAny()) return;
  const Service& service = Read(rollout.guard, absl::ZeroDuration());
  const absl::flat_hash_set<uint64_t> elsewhere = JudgedElsewhere(rollout, totals.member_id());
  std::set<std::string_view> watching;
  for (const RolloutClient& client : clients) watching.insert(client.instance_id);
  // A client may use its ID in Consul, which is the instance's id without the node.
  const auto watches = [&watching](std::string_view id) {
    return watching.contains(id) || watching.contains(id.substr(id.find('/') + 1));
  };

  FetcherList list(rollout.name, loop_.Now(), totals);
  for (const auto& [address, instance] : service.instances) {
    const ConfigIdentity identity{address.to_string(), {}, {}, address};
    // An application may have moved to the starter, and watch here, while another member remembers its fetch.
    if (watches(instance.id) && service.instances.count(address) == 1 &&
        known.Has(ConfigClientHash(identity.id)))
      list.Add({"", identity, 0, loop_.Now()}, /*has_instance=*/true, /*is_selected=*/false,
               ConfigFetcher::LEFT);
  }
  // The list is limited. So the addresses that hold a step come first, and those of long-gone pods last.
  const auto has_target = [&record](const auto* fetch) {
    return std::ranges::count(fetch->rollouts, record.id()) > 0;
  };
  std::ranges::stable_sort(fetches, {}, [&](const auto* fetch) {
    const bool has_instance = service.At(fetch->identity) != nullptr;
    return has_target(fetch) ? int{has_instance} : 2 + int{!has_instance};
  });
  for (const RecentFetches::Fetch* fetch : fetches) {
    const Instance* instance = service.At(fetch->identity);
    const uint64_t hash = ConfigClientHash(fetch->identity.id);
    if (instance != nullptr && watches(instance->id)) continue;
    if (!has_target(fetch)) {
      ConfigFetcher* listed =
          list.Add(*fetch, instance != nullptr, rollout.Selects(fetch->name_space, fetch->identity));
      if (listed != nullptr && instance != nullptr)
        *listed->mutable_counts() = runs_.CountAlone(rollout, ClientOf(rollout, *fetch, *instance));
    } else if (instance != nullptr) {
      if (elsewhere.contains(hash)) continue;
      clients.push_back(ClientOf(rollout, *fetch, *instance));
      list.Add(*fetch, /*has_instance=*/true, /*is_selected=*/true, ConfigFetcher::JUDGED);
    } else if (runs_.LastSeen(rollout, hash) > fetch->at - kServiceIsFresh) {  // Its run has ended.
      list.Add(*fetch, /*has_instance=*/false, /*is_selected=*/true, ConfigFetcher::LEFT);
    } else if (ConfigFetcher* listed =
                   list.Add(*fetch, /*has_instance=*/false, /*is_selected=*/true, ConfigFetcher::UNSEEN);
               listed != nullptr && !fetch->is_person) {
      listed->mutable_counts()->set_group(ConfigGroupHash(fetch->name_space));
      listed->mutable_counts()->set_occupying(1);  // It may be a start that has not registered yet.
    }
  }
}

}  // namespace cairn::server
