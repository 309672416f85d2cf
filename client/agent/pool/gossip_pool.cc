#include "client/agent/pool/gossip_pool.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/agent/pool/gossip_record.h"
#include "client/registry_client.h"

namespace cairn::agent {
namespace {

WatchConfig ServiceOf(const v1::Instance& instance) { return {instance.namespace_(), instance.service()}; }

std::string NameOfAgentState(gossip::State state) { return absl::AsciiStrToLower(gossip::State_Name(state)); }

}  // namespace

bool GossipPool::Update(gossip::Node& node) {
  std::set<std::string> changed = node.TakeChanged();
  own_id_ = node.table().self().id;
  if (node.ready() != ready_ || node.degraded() != degraded_) {
    if (node.ready() && !ready_) log_.Info("the pool is known", {{"agents", node.table().peer_count() + 1}});
    if (node.degraded() && !degraded_)
      log_.Warn("most agents are out of reach; their last instances stay for 15 minutes");
    ready_ = node.ready();
    degraded_ = node.degraded();
    using Source = client::ServiceState::Source;
    no_instances_ = std::make_shared<client::ServiceState>(
        client::ServiceState{ready_ ? Source::kCluster : Source::kNone, 0, {}});
    for (const auto& [id, peer] : peers_) changed.insert(id);
  }
  for (const std::string& id : changed) UpdatePeer(id, node);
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
  if ((is_new || peer.state != member->state) && id != own_id_) LogState(id, member->state);
  peer.state = member->state;
  peer.held = node.Holds(*member);
  if (peer.record != member->record) {
    peer.record = member->record;
    peer.instances = peer.record == nullptr ? std::vector<v1::Instance>() : DecodeRecord(*peer.record);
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
  for (const v1::Instance& instance : peer.instances) {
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
        client::ServiceState{no_instances_->source, 0, InstancesOf(name, service)});
  }
  return service.state;
}

std::vector<WatchConfig> GossipPool::Names() const {
  std::vector<WatchConfig> names;
  names.reserve(services_.size());
  for (const auto& [name, service] : services_) names.push_back(name);
  return names;
}

std::vector<v1::Instance> GossipPool::InstancesOf(const WatchConfig& name, const Service& service) const {
  // If two agents have one id, as after a move, a reachable agent wins, and then the lower address.
  std::map<std::string, std::pair<const Peer*, const v1::Instance*>> by_id;
  for (const std::string& id : service.peers) {
    const Peer& peer = peers_.at(id);
    for (const v1::Instance& instance : peer.instances) {
      if (instance.service() != name.service || instance.namespace_() != name.name_space) continue;
      auto& chosen = by_id[instance.id()];
      if (chosen.first == nullptr || peer.state < chosen.first->state) chosen = {&peer, &instance};
    }
  }
  const bool has_reachable = std::ranges::any_of(by_id, [](const auto& each) {
    return each.second.first->state == gossip::ALIVE && client::IsHealthy(*each.second.second);
  });
  std::vector<v1::Instance> instances;
  instances.reserve(by_id.size());
  for (const auto& [id, chosen] : by_id) {
    const Peer& peer = *chosen.first;
    v1::Instance& instance = instances.emplace_back(*chosen.second);
    instance.set_held(peer.held);
    if (peer.state == gossip::ALIVE || peer.held || !client::IsHealthy(instance)) continue;
    // The suspicion may be wrong, so the last instances stay in use.
    instance.set_state(has_reachable ? v1::INSTANCE_STATE_CRITICAL : v1::INSTANCE_STATE_WARNING);
    instance.set_note("its agent does not answer");
  }
  return instances;
}

client::Json GossipPool::Report() const {
  const auto live =
      std::ranges::count_if(peers_, [](const auto& each) { return each.second.state <= gossip::SUSPECT; });
  return {{"address", own_id_}, {"ready", ready_}, {"degraded", degraded_}, {"agents", live}};
}

client::Json GossipPool::Members() const {
  client::Json members = client::Json::array();
  for (const auto& [id, peer] : peers_) {
    std::set<std::string> services;
    for (const v1::Instance& instance : peer.instances) {
      services.insert((instance.namespace_() == "default" ? "" : instance.namespace_() + "/") +
                      instance.service());
    }
    members.push_back({{"address", id},
                       {"state", NameOfAgentState(peer.state)},
                       {"instances", peer.instances.size()},
                       {"services", services}});
  }
  return members;
}

}  // namespace cairn::agent
