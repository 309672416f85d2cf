#include "server/services/config/client_counts.h"

#include <algorithm>

#include "server/services/config/limits.h"

namespace cairn::server {
namespace {

// A parent can have many children. One child's bad release must not make the parent's release look rejected.
bool Rejects(const CountedClient& client, const ReleaseName& release) {
  if (client.state != v1::CONFIG_CLIENT_STATE_REJECTED) return false;
  if (release.name_space == client.name_space) return true;
  const bool knows_what_changed = client.applied != nullptr && client.applied != client.has;
  return knows_what_changed ? !client.applied->Has(release)
                            : client.has->newest_source() == release.name_space;
}

void Conclude(v1::ConfigClientCounts* counts) {
  counts->set_rejected(counts->rejecting() > 0 ||
                       (counts->left_after_rejecting() > 0 && counts->running() == 0));
  auto& rejections = *counts->mutable_rejections();
  std::stable_sort(rejections.pointer_begin(), rejections.pointer_end(),
                   [](const auto* a, const auto* b) { return a->clients() > b->clients(); });
  if (rejections.size() > config_limits::kReasonsShown)
    rejections.DeleteSubrange(config_limits::kReasonsShown, rejections.size() - config_limits::kReasonsShown);
}

}  // namespace

void DepartedClients::Add(const std::string& key, const CountedClient& client, absl::Duration now) {
  Remove(key);
  if (clients_.size() >= config_limits::kRejectionsRemembered) {
    const auto left_at = [](const auto& one) { return one.second.left_at; };
    Remove(std::ranges::min_element(clients_, {}, left_at)->first);
  }
  Client& departed = clients_[key] = {client.name_space, client.id, client.reason, {}, now};
  for (const ReleaseName& release :
       ConfigChain::ParseVersion(client.has->version()).value_or(std::vector<ReleaseName>())) {
    if (!Rejects(client, release)) continue;
    departed.rejected.emplace(release.name_space, release.number);
    keys_by_rejected_[release.name_space].insert(key);
  }
}

void DepartedClients::Remove(const std::string& key) {
  const auto found = clients_.find(key);
  if (found == clients_.end()) return;
  for (const auto& [name_space, number] : found->second.rejected) {
    std::set<std::string>& keys = keys_by_rejected_[name_space];
    keys.erase(key);
    if (keys.empty()) keys_by_rejected_.erase(name_space);
  }
  clients_.erase(found);
}

void DepartedClients::ForEach(const std::string& name_space, absl::Duration now,
                              absl::FunctionRef<void(const Client&)> visit) const {
  const auto keys = keys_by_rejected_.find(name_space);
  if (keys == keys_by_rejected_.end()) return;
  for (const std::string& key : keys->second) {
    const Client& client = clients_.at(key);
    if (now - client.left_at < config_limits::kDepartedCountsFor) visit(client);
  }
}

std::vector<std::string> DepartedClients::namespaces() const {
  std::vector<std::string> names;
  names.reserve(keys_by_rejected_.size());
  for (const auto& [name, keys] : keys_by_rejected_) names.push_back(name);
  return names;
}

void ClientCounter::Add(const CountedClient& client) {
  const uint64_t number = client.has == nullptr ? 0 : client.has->NumberOf(current_.name_space);
  if (number == 0 || number != current_.number) {
    if (name_space_.rolling_out() && number == name_space_.head.rollout().target()) {
      counts_.set_in_rollout(counts_.in_rollout() + 1);
    } else if (client.is_pending || number == name_space_.head.current()) {
      counts_.set_lagging(counts_.lagging() + 1);
    } else {
      return;  // It belongs to a child that has pinned another release.
    }
  } else if (Rejects(client, current_)) {
    counts_.set_rejecting(counts_.rejecting() + 1);
    AddReason(client.name_space, client.id, client.reason);
  } else if (client.applied != nullptr && (client.applied == client.has || client.applied->Has(current_))) {
    counts_.set_running(counts_.running() + 1);
    if (client.needs_restart) counts_.set_needing_restart(counts_.needing_restart() + 1);
  } else if (client.has_reported) {
    counts_.set_lagging(counts_.lagging() + 1);
  } else {
    counts_.set_silent(counts_.silent() + 1);
  }
  if (client.is_unhealthy) counts_.set_unhealthy(counts_.unhealthy() + 1);
}

void ClientCounter::Add(const DepartedClients::Client& client) {
  const auto rejected = client.rejected.find(current_.name_space);
  if (rejected == client.rejected.end() || rejected->second != current_.number) return;
  counts_.set_left_after_rejecting(counts_.left_after_rejecting() + 1);
  AddReason(client.name_space, client.id, client.reason);
}

void ClientCounter::AddReason(const std::string& name_space, const std::string& id,
                              const std::string& reason) {
  // Each client can have a reason of its own, such as one with its host's name.
  constexpr size_t kReasonsCompared = 100;
  if (reasons_.size() >= kReasonsCompared && !reasons_.contains({name_space, reason})) return;
  v1::ConfigRejection& rejection = reasons_[{name_space, reason}];
  if (rejection.clients() == 0) {
    rejection.set_reason(reason);
    rejection.set_client_id(id);
    rejection.set_namespace_(name_space);
  }
  rejection.set_clients(rejection.clients() + 1);
}

v1::ConfigClientCounts ClientCounter::Take() {
  for (auto& [key, rejection] : reasons_) *counts_.add_rejections() = std::move(rejection);
  Conclude(&counts_);
  return std::move(counts_);
}

void AddClientCounts(const v1::ConfigClientCounts& part, v1::ConfigClientCounts* sum) {
  sum->set_running(sum->running() + part.running());
  sum->set_lagging(sum->lagging() + part.lagging());
  sum->set_rejecting(sum->rejecting() + part.rejecting());
  sum->set_silent(sum->silent() + part.silent());
  sum->set_in_rollout(sum->in_rollout() + part.in_rollout());
  sum->set_left_after_rejecting(sum->left_after_rejecting() + part.left_after_rejecting());
  if (part.has_needing_restart()) sum->set_needing_restart(sum->needing_restart() + part.needing_restart());
  if (part.has_unhealthy()) sum->set_unhealthy(sum->unhealthy() + part.unhealthy());
  auto& rejections = *sum->mutable_rejections();
  for (const v1::ConfigRejection& rejection : part.rejections()) {
    const auto same = std::find_if(rejections.begin(), rejections.end(), [&rejection](const auto& known) {
      return known.namespace_() == rejection.namespace_() && known.reason() == rejection.reason();
    });
    if (same == rejections.end()) {
      *rejections.Add() = rejection;
    } else {
      same->set_clients(same->clients() + rejection.clients());
    }
  }
  Conclude(sum);
}

}  // namespace cairn::server
