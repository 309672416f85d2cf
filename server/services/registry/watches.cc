#include "server/services/registry/watches.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/core/kernel/fresh_reads.h"
#include "server/core/kernel/serving.h"

namespace cairn::server {

using storage::Revision;

namespace {

// What a group remembers of its responses.
constexpr size_t kRecentResponses = 64;
constexpr size_t kRecentBytes = 1 << 20;
// A turn of the loop sends for about so long.
constexpr absl::Duration kSlice = absl::Milliseconds(2);
constexpr size_t kWatchersBetweenLooksAtClock = 32;

}  // namespace

struct RegistryWatches::Group {
  ServiceName service;
  InstanceSelector selector;
  std::vector<WatcherPtr> watchers;
  bool degraded = false;  // as its watchers were told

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

  // Delivery under way.
  bool pending = false;
  bool again = false;  // from the beginning once more
  size_t cursor = 0;
};

struct RegistryWatches::Watcher {
  uint64_t number = 0;
  GroupPtr group;
  size_t place = 0;  // in group->watchers
  TableWatchSink* sink = nullptr;
  std::string client_name;
  std::string peer_address;
  absl::Duration since;

  bool ended = false;
  bool waiting = true;
  bool behind = false;  // the sink takes no more
  bool sent = false;    // … anything since the last look for idle ones
  bool progress_due = false;
  Revision after;  // waiting: where to go on; 0: full state
  absl::Duration wait_until;
  uint64_t next = 0;  // of the group's responses
  Revision revision;  // everything up to it has been handed over
  WireParts parts;    // of a full state or a difference under way
  size_t next_part = 0;
  Revision parts_revision;

  bool has_parts() const { return next_part < parts.size(); }
  bool live() const { return !waiting && !has_parts() && next == group->end(); }
};

class RegistryWatches::Handle final : public TableWatch {
 public:
  Handle(RegistryWatches& watches, WatcherPtr watcher)
      : watches_(watches), alive_(watches.alive_), watcher_(std::move(watcher)) {}
  ~Handle() override {
    if (*alive_) watches_.Remove(*watcher_);
  }
  void Resume() override {
    if (*alive_) watches_.Resume(*watcher_);
  }

 private:
  RegistryWatches& watches_;
  const std::shared_ptr<bool> alive_;
  const WatcherPtr watcher_;
};

RegistryWatches::RegistryWatches(Loop& loop, Catalog& catalog, const Answerer& answerer, Barrier barrier,
                                 AgeMs age_ms)
    : loop_(loop),
      catalog_(catalog),
      answerer_(answerer),
      barrier_(std::move(barrier)),
      age_ms_(std::move(age_ms)),
      turns_(registry_limits::kProgressInterval, loop.Now()) {}

RegistryWatches::~RegistryWatches() {
  EndAll(Serving::Stopping());
  *alive_ = false;
}

absl::StatusOr<std::unique_ptr<TableWatch>> RegistryWatches::Add(const cairn::v1::WatchRequest& request,
                                                                 std::string peer_address,
                                                                 TableWatchSink* sink) {
  if (watchers_.size() >= registry_limits::kWatches) {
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
  auto watcher = std::make_shared<Watcher>();
  watcher->number = next_number_++;
  watcher->sink = sink;
  watcher->client_name = request.client_name();
  watcher->peer_address = std::move(peer_address);
  watcher->since = loop_.Now();
  watcher->after = Revision(request.after_revision());
  watcher->wait_until = loop_.Now() + registry_limits::kWatchAheadTimeLimit;
  watcher->group = GroupOf(service, std::move(selector));
  watcher->place = watcher->group->watchers.size();
  watcher->group->watchers.push_back(watcher);
  watchers_.emplace(watcher->number, watcher);
  if (progress_timer_ == nullptr) ArmProgress();
  if (Place(*watcher)) {
    Schedule(watcher->group);
  } else {
    waiting_.emplace(watcher->number, watcher);
    AskBarrier();
  }
  return std::make_unique<Handle>(*this, std::move(watcher));
}

RegistryWatches::GroupPtr RegistryWatches::GroupOf(const ServiceName& service, InstanceSelector selector) {
  GroupPtr& group = groups_[service][selector.key()];
  if (group == nullptr) {
    group = std::make_shared<Group>();
    group->service = service;
    group->selector = std::move(selector);
    group->degraded = IsDegraded(service);
  }
  return group;
}

void RegistryWatches::Remove(Watcher& watcher) {
  if (std::exchange(watcher.ended, true)) return;
  const GroupPtr group = watcher.group;
  std::vector<WatcherPtr>& watchers = group->watchers;
  const WatcherPtr self = std::move(watchers[watcher.place]);
  if (watcher.place + 1 != watchers.size()) {
    watchers[watcher.place] = std::move(watchers.back());
    watchers[watcher.place]->place = watcher.place;
    group->again = true;  // it may have moved from before the cursor's end to behind it
  }
  watchers.pop_back();
  watcher.parts.clear();
  waiting_.erase(watcher.number);
  watchers_.erase(watcher.number);
  if (!watchers.empty()) return;
  const auto service = groups_.find(group->service);
  service->second.erase(group->selector.key());
  if (service->second.empty()) groups_.erase(service);
}

void RegistryWatches::Resume(Watcher& watcher) {
  if (watcher.ended || !std::exchange(watcher.behind, false)) return;
  // In a turn of its own: this may have been called from within the sink.
  Schedule(watcher.group);
}

// --- What changes ---

void RegistryWatches::OnChanged(Revision before, const Changes& changes) {
  for (const auto& [service, changed] : changes) {
    const auto groups = groups_.find(service);
    if (groups == groups_.end()) continue;
    for (const auto& [key, group] : groups->second) {
      if (Append(*group, before, changed)) Schedule(group);
    }
  }
  if (!waiting_.empty()) PlaceWaiting();
}

bool RegistryWatches::Append(Group& group, Revision before, const std::vector<InstanceChanged>& changed) {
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
  ready_ = false;
  if (!saved_.empty()) return;  // again, before it was finished: the older state is what watches have seen
  saved_at_ = catalog_.revision();
  for (const auto& [name, groups] : groups_) {
    const CatalogService* service = catalog_.Find(name.name_space, name.service);
    saved_.emplace(name, service == nullptr ? SavedInstances() : service->instances);
  }
}

void RegistryWatches::OnRebuilt() {
  ready_ = true;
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
  if (!pending_.empty()) Post();
}

// --- Where a watch begins ---

bool RegistryWatches::Place(Watcher& watcher) {
  if (!ready_) return false;
  Group& group = *watcher.group;
  if (watcher.after == Revision(0)) {
    StartFullState(watcher, /*reset=*/false);
    return true;
  }
  if (watcher.after > catalog_.revision()) return false;
  const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
  if (!catalog_.KnowsSince(service, watcher.after)) {
    StartFullState(watcher, /*reset=*/true);
    return true;
  }
  watcher.waiting = false;
  watcher.revision = watcher.after;
  watcher.parts = DifferenceSince(group, watcher.after);
  watcher.next_part = 0;
  watcher.parts_revision = catalog_.revision();
  watcher.next = group.end();
  return true;
}

void RegistryWatches::PlaceWaiting() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const WatcherPtr watcher = next->second;
    if (!Place(*watcher)) {
      ++next;
      continue;
    }
    next = waiting_.erase(next);
    Schedule(watcher->group);
  }
}

void RegistryWatches::AskBarrier() {
  if (barrier_under_way_ || waiting_.empty()) return;
  barrier_under_way_ = true;
  const uint64_t last = waiting_.rbegin()->first;
  barrier_([this, last, alive = alive_](bool confirmed) {
    if (!*alive) return;
    barrier_under_way_ = false;
    const absl::Duration now = loop_.Now();
    for (auto next = waiting_.begin(); ready_ && next != waiting_.end();) {
      const WatcherPtr watcher = next->second;
      const bool there_is_none = confirmed && watcher->number <= last;
      if (!there_is_none && now < watcher->wait_until) {
        ++next;
        continue;
      }
      next = waiting_.erase(next);
      StartFullState(*watcher, /*reset=*/true);
      Schedule(watcher->group);
    }
    if (waiting_.empty()) return;
    waiting_timer_ = loop_.After(absl::Seconds(1), [this] { AskBarrier(); });
  });
}

void RegistryWatches::StartFullState(Watcher& watcher, bool reset) {
  Group& group = *watcher.group;
  group.KeepOnlyOfAge(age_ms_());
  group.degraded = IsDegraded(group.service);  // it may have begun while the catalog was read
  WireParts& full_state = group.full_state[reset ? 1 : 0];
  if (full_state.empty()) {
    const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
    full_state = EncodeFullState(Header(), service, group.selector, reset);
    counted_.responses_made += full_state.size();
  }
  ++counted_.full_states_sent;
  watcher.waiting = false;
  watcher.parts = full_state;
  watcher.next_part = 0;
  watcher.parts_revision = catalog_.revision();
  watcher.next = group.end();
}

const WireParts& RegistryWatches::DifferenceSince(Group& group, Revision since) {
  group.KeepOnlyOfAge(age_ms_());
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

void RegistryWatches::Schedule(const GroupPtr& group) {
  group->again = true;
  if (!std::exchange(group->pending, true)) pending_.push_back(group);
  Post();
}

void RegistryWatches::Post() {
  if (std::exchange(posted_, true)) return;
  loop_.Post([this, alive = alive_] {
    if (!*alive) return;
    posted_ = false;
    Work();
  });
}

void RegistryWatches::Work() {
  const absl::Duration began = loop_.Now();
  size_t looked_at = 0;
  while (!pending_.empty() && ready_) {
    const GroupPtr group = std::move(pending_.front());
    pending_.pop_front();
    if (group->cursor == 0) group->again = false;
    while (group->cursor < group->watchers.size()) {
      const WatcherPtr watcher = group->watchers[group->cursor++];
      Deliver(watcher);
      if (++looked_at % kWatchersBetweenLooksAtClock == 0 && loop_.Now() - began > kSlice) {
        pending_.push_back(group);
        return Post();
      }
    }
    group->cursor = 0;
    // Behind the others: one that changes faster than all its watches are served would be the only one.
    group->pending = group->again;
    if (group->pending) pending_.push_back(group);
  }
}

void RegistryWatches::Deliver(const WatcherPtr& pointer) {
  Watcher& watcher = *pointer;
  Group& group = *watcher.group;
  while (!watcher.ended && !watcher.waiting && !watcher.behind) {
    if (watcher.has_parts()) {
      const std::shared_ptr<const std::string> part = watcher.parts[watcher.next_part++];
      if (!watcher.has_parts()) {
        watcher.revision = watcher.parts_revision;
        watcher.parts.clear();
        watcher.next_part = 0;
      }
      Send(watcher, part);
    } else if (watcher.next < group.first) {
      // It was away for too long.
      const CatalogService* service = catalog_.Find(group.service.name_space, group.service.service);
      if (!catalog_.KnowsSince(service, watcher.revision)) {
        StartFullState(watcher, /*reset=*/true);
        continue;
      }
      watcher.parts = DifferenceSince(group, watcher.revision);
      watcher.parts_revision = catalog_.revision();
      watcher.next = group.end();
    } else if (watcher.next < group.end()) {
      const Group::Response response = group.recent[watcher.next++ - group.first];
      watcher.revision = response.revision;
      Send(watcher, response.bytes);
    } else {
      watcher.revision = catalog_.revision();
      if (!std::exchange(watcher.progress_due, false)) return;
      Send(watcher, EncodeProgress(Header(), IsDegraded(group.service)));
    }
  }
}

void RegistryWatches::Send(Watcher& watcher, const std::shared_ptr<const std::string>& response) {
  ++counted_.responses_sent;
  watcher.sent = true;
  watcher.progress_due = false;
  if (!watcher.sink->OnResponse(response)) watcher.behind = true;
}

void RegistryWatches::ArmProgress() {
  progress_timer_ = loop_.After(ProgressTurns::kEvery, [this] {
    ArmProgress();
    using Turn = ProgressTurns::Turn;
    const Turn turn = turns_.Next(loop_.Now(), age_ms_());
    if (turn != Turn::kNobody) Progress(turn == Turn::kEverybody);
  });
}

void RegistryWatches::Progress(bool everybody) {
  for (const auto& [service, groups] : groups_) {
    for (const auto& [key, group] : groups) {
      // Kept for those who come at the same time; not for ever.
      group->ForgetKept();
      uint64_t taken = group->end();  // by all of them
      for (const WatcherPtr& watcher : group->watchers) {
        watcher->progress_due = !std::exchange(watcher->sent, false) || everybody;
        if (!watcher->waiting) taken = std::min(taken, watcher->next);
      }
      while (group->first < taken) group->ForgetOldest();
      Schedule(group);
    }
  }
}

// --- The rest ---

void RegistryWatches::EndAll(const absl::Status& why) {
  while (!watchers_.empty()) {
    const WatcherPtr watcher = watchers_.begin()->second;
    Remove(*watcher);
    watcher->sink->OnEnd(why);
  }
}

void RegistryWatches::List(const std::string& name_space, const std::string& service, uint32_t limit,
                           cairn::v1::SubscribersResponse* response) const {
  for (const auto& [name, groups] : groups_) {
    if (!name_space.empty() && name.name_space != name_space) continue;
    if (!service.empty() && name.service != service) continue;
    for (const auto& [key, group] : groups) {
      for (const WatcherPtr& watcher : group->watchers) {
        if (static_cast<uint32_t>(response->subscribers_size()) >= limit) {
          response->set_more(true);
          return;
        }
        cairn::v1::Subscriber* subscriber = response->add_subscribers();
        subscriber->set_member_id(answerer_.member_id);
        subscriber->set_namespace_(name.name_space);
        subscriber->set_service(name.service);
        subscriber->set_client_name(watcher->client_name);
        subscriber->set_peer_address(watcher->peer_address);
        const bool has_all = watcher->live() && !watcher->behind;
        subscriber->set_revision(has_all ? catalog_.revision().value() : watcher->revision.value());
        subscriber->set_watching_ms(
            static_cast<uint64_t>(absl::ToInt64Milliseconds(loop_.Now() - watcher->since)));
      }
    }
  }
}

RegistryWatchStats RegistryWatches::stats() const {
  RegistryWatchStats stats = counted_;
  stats.watches = watchers_.size();
  for (const auto& [service, groups] : groups_) {
    stats.groups += groups.size();
    for (const auto& [key, group] : groups) {
      for (const WatcherPtr& watcher : group->watchers) stats.behind += watcher->behind ? 1 : 0;
    }
  }
  return stats;
}

}  // namespace cairn::server
