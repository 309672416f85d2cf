#include "server/api/consul/hosts/host_comparison.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>

#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/instance_rights.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {
namespace {

using internal::HostCheck;
using internal::HostService;

void AddName(const HostService& listed, google::protobuf::RepeatedPtrField<HostService>* names) {
  HostService& added = *names->Add();
  added.set_id(listed.id());
  added.set_name(listed.name());
}

class HostComparison {
 public:
  HostComparison(const ConsulDoorOptions& options, const Caller& caller, const internal::HostList& list)
      : options_(options),
        caller_(caller),
        list_(list),
        owner_(OwnerOfList(list.secret())),
        adopted_(list.adopted().begin(), list.adopted().end()),
        left_(list.left().begin(), list.left().end()) {
    for (const HostService& service : list.services()) unmatched_[{service.id(), service.name()}] = &service;
  }

  void CompareService(const v1::Instance& instance) {
    const AgentMark mark = AgentMarkOf(instance);
    const HostService* listed = Match(ServiceIdOf(instance), instance.service());
    if (mark.owner.empty() && !IsBoundToHost(instance)) {
      if (listed != nullptr) AddName(*listed, result_.advice.mutable_released());
      return;
    }
    if (listed == nullptr) return CompareUnlisted(instance, mark);
    if (listed->stamp().empty() && mark.owner != owner_ && !MayWrite(instance)) {
      AddName(*listed, result_.advice.mutable_released());
      return CompareUnlisted(instance, mark);
    }
    if (!listed->stamp().empty() && listed->stamp() != mark.stamp) {
      AddName(*listed, result_.advice.mutable_missing());
      return;
    }
    if (CompareChecks(instance, *listed)) Renew(instance);
  }

  void CompareNode(const v1::Instance& record) {
    const HostService* listed = Match("", "");
    CompareChecks(record, listed != nullptr ? *listed : HostService::default_instance());
  }

  HostDifference Finish() {
    internal::HostAdvice& advice = result_.advice;
    for (const auto& [name, listed] : unmatched_) AddName(*listed, advice.mutable_missing());
    result_.needs_sync = list_.adopts() || !result_.reports.empty() || !result_.unknown.empty() ||
                         !result_.unknown_checks.empty() || !advice.missing().empty() ||
                         !advice.released().empty();
    return std::move(result_);
  }

 private:
  const HostService* Match(const std::string& id, const std::string& name) {
    const auto found = unmatched_.extract({id, name});
    return found.empty() ? nullptr : found.mapped();
  }

  bool MayWrite(const v1::Instance& instance) const {
    return options_.allows(caller_, NeedToWrite(instance));
  }

  // An empty `check` means any.
  bool HasExpiredTtl(const v1::Instance& instance, const std::string& check = "") const {
    const CatalogInstancePtr stored =
        options_.registry->FindInstance(instance.namespace_(), instance.service(), instance.id());
    return stored != nullptr && std::ranges::any_of(stored->ttl_checks, [&check](const CatalogTtlCheck& one) {
             return one.lease == 0 && (check.empty() || one.id == check);
           });
  }

  void Renew(const v1::Instance& instance) {
    if (IsBoundToHost(instance)) result_.renewals.push_back(HeartbeatOf(instance));
  }

  void CompareUnlisted(const v1::Instance& instance, const AgentMark& mark) {
    if (mark.owner == owner_) return result_.unknown.push_back(instance);
    const int64_t number = instance.create_revision();
    const bool is_silent = IsBoundToHost(instance) ? instance.expired() : HasExpiredTtl(instance);
    const bool has_runs = std::ranges::any_of(instance.checks(), IsRunByAgent);
    if (IsBoundToHost(instance) && is_silent) was_silent_ = true;
    if (!has_runs && (adopted_.contains(number) || (list_.adopts() && !is_silent))) {
      result_.advice.add_adopted(number);
      Renew(instance);
    } else if (list_.adopts() && !is_silent && AdoptChecks(instance, instance.checks())) {
      Renew(instance);
    } else if (list_.adopts() || left_.contains(number)) {
      result_.advice.add_left(number);
    } else if (is_silent && (IsBoundToHost(instance) || list_.arrives())) {
      // Another agent of the same address may still be keeping the others, also one whose TTL has run out.
      result_.unknown.push_back(instance);
    }
  }

  // Adopts those that an agent runs. Returns false, and adopts none, unless this agent can run them all.
  template <typename Checks>
  bool AdoptChecks(const v1::Instance& instance, const Checks& checks) {
    if (!MayWrite(instance)) return false;
    HostService service;
    if (!IsConsulNode(instance)) {
      service.set_id(ServiceIdOf(instance));
      service.set_name(instance.service());
    }
    for (const v1::Check& check : checks) {
      if (!IsRunByAgent(check)) continue;
      const AgentMark mark = AgentMarkOf(instance, check);
      const std::optional<v1::Check> run = AdoptableRunOf(mark);
      if (!run.has_value()) return false;
      HostCheck& adopted = *service.add_checks();
      adopted.set_id(check.id());
      adopted.set_stamp(mark.stamp);
      *adopted.mutable_run() = *run;
    }
    *result_.advice.add_adopted_checks() = std::move(service);
    return true;
  }

  // For a check that the list lacks.
  bool IsAbandoned(const v1::Instance& instance, const v1::Check& check, const AgentMark& mark) const {
    if (mark.owner.empty() || mark.owner == owner_) return !mark.owner.empty();
    if (!IsConsulNode(instance)) return IsRunByAgent(check);
    // The check of a former host would fail all services of this one. A second agent restores its own.
    return list_.arrives() && MayWrite(instance) &&
           (!list_.adopts() || IsRunByAgent(check) || HasExpiredTtl(instance, check.id()));
  }

  // Returns false if a renewal would let callers believe a state that the agent has not confirmed.
  bool CompareChecks(const v1::Instance& instance, const HostService& listed) {
    const bool is_node = IsConsulNode(instance);
    bool is_confirmed = true;
    int matched = 0;
    std::vector<std::string> abandoned;
    for (const v1::Check& check : instance.checks()) {
      const AgentMark mark = AgentMarkOf(instance, check);
      const auto known = std::ranges::find(listed.checks(), mark.stamp, &HostCheck::stamp);
      if (known != listed.checks().end() && (!is_node || mark.owner == owner_ || MayWrite(instance))) {
        ++matched;
        if (!CompareState(instance, check, *known)) is_confirmed = false;
      } else if (IsAbandoned(instance, check, mark)) {
        const bool may_adopt = list_.adopts() && IsRunByAgent(check) && !(is_node && was_silent_);
        if (!may_adopt || !AdoptChecks(instance, std::array{check})) abandoned.push_back(check.id());
      }
    }
    // The old checks stay until the new ones are there, because a service without checks passes.
    if (matched < listed.checks_size()) {
      AddName(listed, result_.advice.mutable_missing());
      return false;
    }
    if (!abandoned.empty()) result_.unknown_checks.emplace_back(instance, std::move(abandoned));
    return is_confirmed;
  }

  // The result is that of CompareChecks().
  bool CompareState(const v1::Instance& instance, const v1::Check& check, const HostCheck& known) {
    const auto stored = std::ranges::find(instance.check_status(), check.id(), &v1::CheckStatus::id);
    if (stored == instance.check_status().end() || stored->state() == known.state()) return true;
    // A program reports a TTL check itself. The agent only gives a restored one its last state.
    if (!IsRunByAgent(check) && (!check.has_ttl() || stored->state() != v1::INSTANCE_STATE_STARTING))
      return true;
    if (known.state() != v1::INSTANCE_STATE_UNSPECIFIED) {
      v1::Heartbeat& report = result_.reports.emplace_back(HeartbeatOf(instance));
      report.set_check(check.id());
      report.set_state(known.state());
      report.set_note(NoteOf(known.note()));
    }
    return !instance.expired() && known.state() != v1::INSTANCE_STATE_CRITICAL;
  }

  const ConsulDoorOptions& options_;
  const Caller& caller_;
  const internal::HostList& list_;
  const std::string owner_;
  const std::set<int64_t> adopted_, left_;
  std::map<std::pair<std::string, std::string>, const HostService*> unmatched_;  // by ID and name
  bool was_silent_ = false;  // The host of a service that the list lacks has been silent.
  HostDifference result_;
};

}  // namespace

HostDifference CompareHost(const ConsulDoorOptions& options, const Caller& caller, const std::string& node,
                           const internal::HostList& list) {
  HostComparison comparison(options, caller, list);
  options.registry->VisitNode("default", node, [&](const v1::Instance& instance) {
    if (instance.id() == InstanceIdOf(node, ServiceIdOf(instance))) comparison.CompareService(instance);
    return true;
  });
  options.registry->VisitNode(kConsulNodes, node, [&](const v1::Instance& record) {
    comparison.CompareNode(record);
    return false;
  });
  return comparison.Finish();
}

v1::Heartbeat HeartbeatOf(const v1::Instance& instance) {
  v1::Heartbeat heartbeat;
  v1::InstanceId& id = *heartbeat.mutable_instance();
  id.set_namespace_(instance.namespace_());
  id.set_service(instance.service());
  id.set_id(instance.id());
  id.set_generation(instance.generation());
  return heartbeat;
}

}  // namespace cairn::server
