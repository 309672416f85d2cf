#include "client/agent/pool/gossip_pool.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/registry_client.h"
#include "client/terminal/service_text.h"

namespace cairn::agent {
namespace {

WatchConfig ServiceOf(const v1::Instance& instance) { return {instance.namespace_(), instance.service()}; }

std::string NameOfAgentState(gossip::State state) { return absl::AsciiStrToLower(gossip::State_Name(state)); }

}  // namespace

bool GossipPool::Update(gossip::Node& node) {
  std::set<std::string> changed = node.TakeChanged();
  agent_count_ = node.table().peer_count() + 1;
  const bool is_cut_off = node.degraded() && node.hears_nobody();
  own_id_ = node.table().self().id;
  if (node.ready() != ready_ || node.degraded() != degraded_ || is_cut_off != is_cut_off_) {
    if (node.ready() && !ready_) log_.Info("the pool is known", {{"agents", agent_count_}});
    if (node.degraded() && !degraded_)
      log_.Warn(
          "most agents are out of reach; a service without a reachable instance keeps theirs for 15 minutes");
    ready_ = node.ready();
    degraded_ = node.degraded();
    is_cut_off_ = is_cut_off;
    using Source = client::ServiceState::Source;
    no_instances_ = std::make_shared<client::ServiceState>(
        client::ServiceState{ready_ ? Source::kCluster : Source::kNone, 0, {}});
    for (const auto& [id, peer] : peers_) changed.insert(id);
  }
  for (const std::string& id : changed) UpdatePeer(id, node);
  version_ += changed.size();
  return !changed.empty();
}

void GossipPool::UpdatePeer(const std::string& id, const gossip::Node& node) {
  const auto [place, is_new] = peers_.try_emplace(id);
  Peer& peer = place->second;
  Index(id, peer, /*add=*/false);
  const gossip::Member* member = node.table().Find(id);
  if (member == nullptr) {
    peers_.erase(place);
    return;
  }
  if ((is_new || peer.state != member->state) && id != own_id_ && !peer.is_self) LogState(id, member->state);
  peer.is_self = id == own_id_;
  peer.state = member->state;
  peer.held = node.Holds(*member);
  if (peer.record != member->record) {
    peer.record = member->record;
    peer.content = peer.record == nullptr ? AgentRecord() : DecodeRecord(*peer.record);
  }
  Index(id, peer, /*add=*/true);
}

void GossipPool::LogState(const std::string& id, gossip::State state) {
  const std::string message =
      state == gossip::LEFT ? "an agent has left" : "an agent is " + NameOfAgentState(state);
  state == gossip::DEAD ? log_.Warn(message, {{"agent", id}}) : log_.Info(message, {{"agent", id}});
}

void GossipPool::Index(const std::string& id, const Peer& peer, bool add) {
  if (!peer.IsServed()) return;
  for (const uint64_t death : peer.content.deaths) {
    if (peer.is_self) break;
    announced_deaths_[death] += add ? 1 : -1;
    if (announced_deaths_[death] == 0) announced_deaths_.erase(death);
  }
  for (const v1::Instance& instance : peer.content.instances) {
    const auto service = services_.try_emplace(ServiceOf(instance)).first;
    service->second.state = nullptr;
    if (add) {
      service->second.peers.insert(id);
    } else {
      service->second.peers.erase(id);
      if (service->second.peers.empty()) services_.erase(service);
    }
  }
}

std::shared_ptr<const client::ServiceState> GossipPool::StateOf(const WatchConfig& name) const {
  const auto found = services_.find(name);
  if (found == services_.end()) return no_instances_;
  const Service& service = found->second;
  if (service.state == nullptr) {
    service.state = std::make_shared<client::ServiceState>(
        client::ServiceState{no_instances_->source, 0, client::InstanceSet(InstancesOf(name, service))});
  }
  return service.state;
}

std::vector<WatchConfig> GossipPool::Names() const {
  std::vector<WatchConfig> names;
  names.reserve(services_.size());
  for (const auto& [name, service] : services_) names.push_back(name);
  return names;
}

// The result has each id once, in ascending order.
std::vector<GossipPool::Offer> GossipPool::OffersOf(const WatchConfig& name, const Service& service) const {
  std::vector<Offer> offers;
  for (const std::string& agent : service.peers) {
    const Peer& peer = peers_.at(agent);
    const bool answers = peer.state == gossip::ALIVE && (peer.is_self || !is_cut_off_);
    for (const v1::Instance& instance : peer.content.instances) {
      if (instance.service() == name.service && instance.namespace_() == name.name_space)
        offers.push_back({instance.id(), &peer, &instance, answers && client::IsHealthy(instance)});
    }
  }
  // Held instances are a last resort, as in the registry.
  if (std::ranges::any_of(offers, &Offer::is_reachable))
    std::erase_if(offers, [](const Offer& offer) { return offer.peer->state == gossip::DEAD; });
  if (equal_ids_ == EqualIds::kTwoInstances) {
    std::map<std::string, std::set<std::string>> targets;
    for (const Offer& offer : offers) targets[offer.id].insert(client::DefaultId(*offer.instance));
    for (Offer& offer : offers) {
      if (targets[offer.id].size() > 1) absl::StrAppend(&offer.id, "-", client::DefaultId(*offer.instance));
    }
  }
  // Of two agents with one instance, the better word counts, and then the lower address.
  std::ranges::stable_sort(offers, {}, [](const Offer& offer) {
    return std::tuple<const std::string&, gossip::State, bool>(offer.id, offer.peer->state,
                                                               !client::IsHealthy(*offer.instance));
  });
  offers.erase(std::ranges::unique(offers, {}, &Offer::id).begin(), offers.end());
  return offers;
}

std::vector<v1::Instance> GossipPool::InstancesOf(const WatchConfig& name, const Service& service) const {
  const std::vector<Offer> offers = OffersOf(name, service);
  const bool has_reachable = std::ranges::any_of(offers, &Offer::is_reachable);
  std::vector<v1::Instance> instances;
  instances.reserve(offers.size());
  for (const Offer& offer : offers) {
    v1::Instance& instance = instances.emplace_back(*offer.instance);
    instance.set_id(offer.id);
    instance.set_held(offer.peer->held && !has_reachable);
    if (offer.peer->state == gossip::ALIVE || instance.held() || !client::IsHealthy(instance)) continue;
    // The suspicion may be wrong, so the last instances stay in use.
    instance.set_state(has_reachable ? v1::INSTANCE_STATE_CRITICAL : v1::INSTANCE_STATE_WARNING);
    instance.set_note("its agent does not answer");
  }
  return instances;
}

client::Json GossipPool::Report() const {
  return {{"address", own_id_}, {"ready", ready_}, {"degraded", degraded_}, {"agents", agent_count_}};
}

client::Json GossipPool::Members() const {
  client::Json members = client::Json::array();
  for (const auto& [id, peer] : peers_) {
    std::set<std::string> services;
    for (const v1::Instance& instance : peer.content.instances) {
      services.insert((instance.namespace_() == "default" ? "" : instance.namespace_() + "/") +
                      instance.service());
    }
    std::vector<std::string> keys;
    keys.reserve(peer.content.keys.size());
    for (const uint32_t key : peer.content.keys) keys.push_back(absl::StrFormat("%08x", key));
    members.push_back({{"address", id},
                       {"state", NameOfAgentState(peer.state)},
                       {"instances", peer.content.instances.size()},
                       {"services", services},
                       {"keys", keys}});
  }
  return members;
}

}  // namespace cairn::agent
