#include "server/services/registry/watches.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/core/kernel/client_status.h"
#include "server/core/kernel/table_feed.h"

namespace cairn::server {

using storage::Revision;

namespace {

// What a group remembers of its responses.
constexpr size_t kRecentResponses = 64;
constexpr size_t kRecentBytes = 1 << 20;
// A delivery costs one write for each watcher, however many changes it has. A large group therefore rests
// between deliveries.
constexpr size_t kFewestRestingWatchers = 100;
constexpr absl::Duration kRestPerWatcher = absl::Microseconds(100);
constexpr absl::Duration kLongestRest = absl::Milliseconds(80);

}  // namespace

struct RegistryWatches::Selection : Group {
  ServiceName service;
  InstanceSelector selector;
  bool degraded = false;  // as its watchers were told
  absl::Duration rests_until;
  std::unique_ptr<Timer> rest_timer;  // set while changes wait for the end of the rest

  // The responses first … first + recent.size() - 1.
  struct Response {
    Revision revision;  // of its header
    std::shared_ptr<const std::string> bytes;
  };
  std::deque<Response> recent;
  size_t recent_bytes = 0;
  uint64_t first = 0;
  uint64_t end() const { return first + recent.size(); }
  void ForgetOldest() {
    recent_bytes -= recent.front().bytes->size();
    recent.pop_front();
    ++first;
  }

  // Kept until the group's view changes, or its age.
  WireParts full_state[2];  // without and with `reset`
  Revision difference_since;
  WireParts difference;
  uint64_t kept_age_ms = 0;
  void ForgetKept() {
    difference.clear();
    for (WireParts& parts : full_state) parts.clear();
  }
  void KeepOnlyOfAge(uint64_t age_ms) {
    if (std::exchange(kept_age_ms, age_ms) != age_ms) ForgetKept();
  }
};

struct RegistryWatches::Subscriber : Watcher {
  uint64_t next = 0;  // of the group's responses
  WireParts parts;    // of a full state or a difference under way
  size_t next_part = 0;
  Revision parts_revision;

  Selection& selection() const { return static_cast<Selection&>(*group); }
  bool has_parts() const { return next_part < parts.size(); }
  void StartParts(const WireParts& all, Revision at) {
    parts = all;
    next_part = 0;
    parts_revision = at;
    next = selection().end();
  }
};

RegistryWatches::RegistryWatches(Ports ports, Catalog& catalog, const Answerer& answerer)
    : TableWatches(std::move(ports),
                   {registry_limits::kProgressInterval, registry_limits::kWatchAheadTimeLimit}),
      catalog_(catalog),
      answerer_(answerer) {}

RegistryWatches::~RegistryWatches() { EndAll(TableFeed::Stopping()); }

absl::StatusOr<std::unique_ptr<TableWatch>> RegistryWatches::Add(const cairn::v1::WatchRequest& request,
                                                                 const Caller& caller,
                                                                 std::string peer_address,
                                                                 TableWatchSink* sink) {
  WatchPlace place = caller.TakeWatch(&Usage::watches, watchers().size(), registry_limits::kWatches);
  if (place.refusal == ClientError::kWatchLimit) return WatchLimitOfStream();
  if (place.refusal != ClientError::kOk) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "this member has ", registry_limits::kWatches,
        " watches of the registry already: use another member, or one watch for each service and "
        "process"));
  }
  const ServiceName service{std::string(NamespaceOrDefault(request.namespace_())), request.service()};
  InstanceSelector selector(request.selector());
  const auto groups = groups_.find(service);
  if (groups != groups_.end() && groups->second.size() >= registry_limits::kSelectors &&
      !groups->second.contains(selector.key())) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "\"", service.service, "\" is watched with ", registry_limits::kSelectors,
        " different selectors on this member already: use one of fewer kinds, and select among its answers"));
  }
  std::shared_ptr<Selection>& group = groups_[service][selector.key()];
  if (group == nullptr) {
    group = std::make_shared<Selection>();
    group->service = service;
    group->selector = std::move(selector);
    group->degraded = IsDegraded(service);
  }
  const auto watcher = std::make_shared<Subscriber>();
  watcher->group = group;
  watcher->sink = sink;
  watcher->holding = std::move(place.holding);
  watcher->client_name = request.client_name();
  watcher->peer_address = std::move(peer_address);
  watcher->after = Revision(request.after_revision());
  return Open(watcher);
}

void RegistryWatches::OnRemoved(Watcher& removed, bool /*client_left*/) {
  auto& watcher = static_cast<Subscriber&>(removed);
  watcher.parts.clear();
  const Selection& group = watcher.selection();
  if (!group.watchers.empty()) return;
  const auto service = groups_.find(group.service);
  service->second.erase(group.selector.key());
  if (service->second.empty()) groups_.erase(service);
}

// --- What changes ---

void RegistryWatches::OnChanged(Revision before, const Changes& changes) {
  for (const auto& [service, changed] : changes) {
    const auto groups = groups_.find(service);
    if (groups == groups_.end()) continue;
    for (const auto& [key, group] : groups->second) {
      if (Append(*group, before, changed)) ScheduleChanges(group);
    }
  }
  PlaceWaiting();
}

void RegistryWatches::ScheduleChanges(const std::shared_ptr<Selection>& group) {
  if (group->watchers.size() < kFewestRestingWatchers) return Schedule(group);
  if (group->rest_timer != nullptr) return;
  const absl::Duration now = ports_.loop.Now();
  if (now < group->rests_until) {
    group->rest_timer = ports_.loop.After(group->rests_until - now, [this, weak = std::weak_ptr(group)] {
      const std::shared_ptr<Selection> rested = weak.lock();  // The group owns the timer.
      rested->rest_timer.reset();
      ScheduleChanges(rested);
    });
    return;
  }
  group->rests_until =
      now + std::min(kRestPerWatcher * static_cast<int64_t>(group->watchers.size()), kLongestRest);
  Schedule(group);
}

bool RegistryWatches::Append(Selection& group, Revision before, const std::vector<InstanceChanged>& changed) {
  // Several changes of one instance are one: from the first state to the last.
  std::map<std::string, std::pair<CatalogInstancePtr, const InstanceChanged*>> merged;
  for (const InstanceChanged& change : changed) {
    const auto [place, first] = merged.try_emplace(change.id, change.before, &change);
    if (!first) place->second.second = &change;
  }
  std::vector<WatchChange> relevant;
  for (const auto& [id, change] : merged) {
    const CatalogInstancePtr& after = change.second->after;
    if (after != nullptr && group.selector.Matches(after->shown)) {
      relevant.push_back({id, after, after->mod_revision()});
    } else if (change.first != nullptr && group.selector.Matches(change.first->shown)) {
      relevant.push_back({id, nullptr, after != nullptr ? after->mod_revision() : catalog_.revision()});
    }
  }
  // Also where the selector selects none of those that have failed.
  const bool degraded = IsDegraded(group.service);
  if (std::exchange(group.degraded, degraded) == degraded && relevant.empty()) return false;
  group.ForgetKept();
  const auto header = Header();
  const WireParts responses = EncodeChanges(header, before, group.service, degraded, relevant);
  for (const auto& response : responses) {
    ++counted_.responses_made;
    group.recent_bytes += response->size();
    group.recent.push_back({&response == &responses.back() ? catalog_.revision() : before, response});
  }
  while (group.recent.size() > 1 &&
         (group.recent.size() > kRecentResponses || group.recent_bytes > kRecentBytes)) {
    group.ForgetOldest();
  }
  return true;
}

bool RegistryWatches::IsDegraded(const ServiceName& name) const {
  const CatalogService* service = catalog_.Find(name.name_space, name.service);
  return service != nullptr && service->held > 0;
}

void RegistryWatches::OnRebuilding() {
  SetReady(false);
  if (!saved_.empty()) return;  // again, before it was finished: the older state is what watches have seen
  saved_at_ = catalog_.revision();
  for (const auto& [name, groups] : groups_) {
    const CatalogService* service = catalog_.Find(name.name_space, name.service);
    saved_.emplace(name, service == nullptr ? SavedInstances() : service->instances);
  }
}

void RegistryWatches::OnRebuilt() {
  SetReady(true);
  Changes changes;
  for (const auto& [name, before] : std::exchange(saved_, {})) {
    const CatalogService* service = catalog_.Find(name.name_space, name.service);
    const SavedInstances now = service == nullptr ? SavedInstances() : service->instances;
    std::vector<InstanceChanged>& changed = changes[name];
    for (const auto& [id, instance] : before) {
      if (!now.contains(id)) changed.push_back({id, instance, nullptr});
    }
    for (const auto& [id, instance] : now) {
      const auto former = before.find(id);
      if (former == before.end()) {
        changed.push_back({id, nullptr, instance});
      } else if (former->second->encoded != instance->encoded) {
        changed.push_back({id, former->second, instance});
      }
    }
  }
  OnChanged(saved_at_, changes);
}

// --- Where a watch begins ---

bool RegistryWatches::Place(Watcher& placed) {
  auto& watcher = static_cast<Subscriber&>(placed);
  const bool ahead = watcher.after > catalog_.revision();
  if (ahead && !watcher.after_is_void) return false;
  if (ahead || !watcher.after) {
    StartFullState(watcher, /*reset=*/ahead);
  } else {
    watcher.revision = watcher.after;
    CatchUp(watcher);
  }
  return true;
}

void RegistryWatches::CatchUp(Subscriber& watcher) {
  Selection& group = watcher.selection();
  const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
  if (!catalog_.KnowsSince(service, watcher.revision)) return StartFullState(watcher, /*reset=*/true);
  watcher.StartParts(DifferenceSince(group, watcher.revision), catalog_.revision());
}

void RegistryWatches::StartFullState(Subscriber& watcher, bool reset) {
  Selection& group = watcher.selection();
  group.KeepOnlyOfAge(ports_.age_ms());
  group.degraded = IsDegraded(group.service);  // it may have begun while the catalog was read
  WireParts& full_state = group.full_state[reset ? 1 : 0];
  if (full_state.empty()) {
    const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
    full_state = EncodeFullState(Header(), service, group.selector, reset);
    counted_.responses_made += full_state.size();
  }
  ++counted_.full_states_sent;
  watcher.StartParts(full_state, catalog_.revision());
}

const WireParts& RegistryWatches::DifferenceSince(Selection& group, Revision since) {
  group.KeepOnlyOfAge(ports_.age_ms());
  if (!group.difference.empty() && group.difference_since == since) return group.difference;
  const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
  std::vector<WatchChange> changes;
  if (service != nullptr) {
    for (const auto& [id, instance] : service->instances) {
      if (instance->mod_revision() <= since) continue;
      // Whether it was selected before is not known: to say that it is gone does no harm.
      const bool selected = group.selector.Matches(instance->shown);
      changes.push_back({id, selected ? instance : nullptr, instance->mod_revision()});
    }
    for (const CatalogService::Removal& removal : service->removals) {
      if (removal.revision <= since || service->instances.contains(removal.id)) continue;
      changes.push_back({removal.id, nullptr, removal.revision});
    }
  }
  group.difference = EncodeChanges(Header(), since, group.service, IsDegraded(group.service), changes);
  group.difference_since = since;
  counted_.responses_made += group.difference.size();
  return group.difference;
}

// --- Sending ---

bool RegistryWatches::Deliver(Watcher& served) {
  auto& watcher = static_cast<Subscriber&>(served);
  Selection& group = watcher.selection();
  while (!watcher.ended && !watcher.behind) {
    if (watcher.has_parts()) {
      const std::shared_ptr<const std::string> part = watcher.parts[watcher.next_part++];
      if (!watcher.has_parts()) {
        watcher.revision = watcher.parts_revision;
        watcher.parts.clear();
        watcher.next_part = 0;
      }
      Send(watcher, part);
    } else if (watcher.next < group.first) {
      CatchUp(watcher);  // The group has forgotten the next response.
    } else if (watcher.next < group.end()) {
      const Selection::Response response = group.recent[watcher.next++ - group.first];
      watcher.revision = response.revision;
      Send(watcher, response.bytes);
    } else {
      watcher.revision = catalog_.revision();
      if (!watcher.progress_due) break;
      Send(watcher, EncodeProgress(Header(), IsDegraded(group.service)));
    }
  }
  return false;
}

void RegistryWatches::OnProgressTurn() {
  for (const auto& [service, groups] : groups_) {
    for (const auto& [key, group] : groups) {
      // Kept for those who come at the same time; not for ever.
      group->ForgetKept();
      uint64_t taken = group->end();  // by all of them
      for (const auto& [number, watcher] : group->watchers) {
        if (!watcher->waiting) taken = std::min(taken, static_cast<Subscriber&>(*watcher).next);
      }
      while (group->first < taken) group->ForgetOldest();
    }
  }
}

// --- The rest ---

void RegistryWatches::Visit(const std::string& name_space, const std::string& service,
                            absl::FunctionRef<bool(const cairn::v1::Subscriber&)> visit) const {
  cairn::v1::Subscriber subscriber;
  subscriber.set_member_id(answerer_.member_id);
  for (const auto& [name, groups] : groups_) {
    if (!name_space.empty() && name.name_space != name_space) continue;
    if (!service.empty() && name.service != service) continue;
    subscriber.set_namespace_(name.name_space);
    subscriber.set_service(name.service);
    for (const auto& [key, group] : groups) {
      for (const auto& [number, listed] : group->watchers) {
        const auto* watcher = static_cast<const Subscriber*>(listed.get());
        subscriber.set_client_name(watcher->client_name);
        subscriber.set_peer_address(watcher->peer_address);
        const bool has_all =
            !watcher->waiting && !watcher->behind && !watcher->has_parts() && watcher->next == group->end();
        subscriber.set_revision(has_all ? catalog_.revision().value() : watcher->revision.value());
        subscriber.set_watching_ms(WatchingMs(*watcher));
        if (!visit(subscriber)) return;
      }
    }
  }
}

void RegistryWatches::List(const std::string& name_space, const std::string& service, uint32_t limit,
                           cairn::v1::SubscribersResponse* response) const {
  Visit(name_space, service, [limit, response](const cairn::v1::Subscriber& subscriber) {
    if (static_cast<uint32_t>(response->subscribers_size()) >= limit) {
      response->set_more(true);
      return false;
    }
    *response->add_subscribers() = subscriber;
    return true;
  });
}

RegistryWatchStats RegistryWatches::stats() const {
  RegistryWatchStats stats = counted_;
  CountWatches(&stats);
  for (const auto& [service, groups] : groups_) stats.groups += groups.size();
  return stats;
}

}  // namespace cairn::server
