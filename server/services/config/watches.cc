#include "server/services/config/watches.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/core/kernel/fresh_reads.h"
#include "server/core/kernel/serving.h"
#include "server/services/config/limits.h"

namespace cairn::server {

using storage::Revision;

namespace {

// A turn of the loop sends for about so long. The first watch that is to have a configuration may take much
// of it: that is read and put together for it.
constexpr absl::Duration kMatchSlice = absl::Milliseconds(2);
constexpr absl::Duration kBetweenBarriers = absl::Seconds(1);

}  // namespace

struct ConfigWatches::Watcher {
  uint64_t number = 0;
  uint64_t client = 0;  // ConfigClientHash
  std::string name_space;
  ConfigIdentity identity;
  TableWatchSink* sink = nullptr;
  std::string client_name;
  std::string peer_address;
  absl::Duration since;
  std::string after_version;
  Revision after;
  absl::Duration wait_until;

  bool ended = false;
  bool waiting = true;
  bool nobody_has_it = false;  // what it is to go on behind
  bool begun = false;          // has, revision and reset say from where it goes on
  bool behind = false;
  bool pending = false;
  bool reset = false;  // the full state that comes says so
  bool sent = false;   // … anything since the last look for idle ones
  bool progress_due = false;
  ConfigViewPtr has;  // null: nothing yet
  // By rollouts, in what it is to have: as of the last look, which is due when it is pending or behind.
  std::vector<ConfigChain::Given> given;
  bool selected = false;  // by the namespace's own rollout
  Revision revision;      // everything up to it has been handed over

  ConfigWatchStepPtr step;  // under way
  size_t next_part = 0;
  ConfigViewPtr to;

  // Of the view it has.
  cairn::v1::ConfigClientState state = cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
  std::string reason;
};

struct ConfigWatches::Group {
  std::set<uint64_t> watchers;
  std::set<std::string> ancestry;
};

class ConfigWatches::Handle final : public TableWatch {
 public:
  Handle(ConfigWatches& watches, WatcherPtr watcher)
      : watches_(watches), alive_(watches.alive_), watcher_(std::move(watcher)) {}
  ~Handle() override {
    if (*alive_) watches_.Leave(*watcher_);
  }
  void Resume() override {
    if (*alive_) watches_.Resume(*watcher_);
  }

 private:
  ConfigWatches& watches_;
  const std::shared_ptr<bool> alive_;
  const WatcherPtr watcher_;
};

ConfigWatches::ConfigWatches(Loop& loop, ConfigCatalog& catalog, ConfigViews& views, Barrier barrier,
                             HeaderFor header)
    : loop_(loop),
      catalog_(catalog),
      views_(views),
      barrier_(std::move(barrier)),
      header_(std::move(header)),
      turns_(config_limits::kProgressInterval, loop.Now()),
      reports_(catalog),
      steps_(catalog, [this](storage::Revision revision) {
        cairn::v1::ConfigHeader said = header_(revision);
        turns_.Told(said.age_ms());
        return said;
      }) {}

ConfigWatches::~ConfigWatches() {
  EndAll(Serving::Stopping());
  *alive_ = false;
}

absl::StatusOr<std::unique_ptr<TableWatch>> ConfigWatches::Add(const cairn::v1::WatchConfigRequest& request,
                                                               std::string peer_address,
                                                               TableWatchSink* sink) {
  if (watchers_.size() >= config_limits::kWatches) {
    return absl::ResourceExhaustedError(
        absl::StrCat("this member has ", config_limits::kWatches,
                     " watches of configurations already: use another member"));
  }
  auto watcher = std::make_shared<Watcher>();
  watcher->number = next_number_++;
  watcher->name_space = request.namespace_();
  watcher->identity = ConfigIdentity::Of(request.client(), peer_address);
  watcher->client = ConfigClientHash(watcher->name_space, watcher->identity.id);
  watcher->sink = sink;
  watcher->client_name = request.client_name();
  watcher->peer_address = std::move(peer_address);
  watcher->since = loop_.Now();
  watcher->after_version = request.after_version();
  watcher->after = Revision(request.after_revision());
  watcher->wait_until = loop_.Now() + config_limits::kWatchAheadTimeLimit;
  watchers_.emplace(watcher->number, watcher);
  if (!watcher->identity.id.empty()) {
    by_client_[ConfigClientKey(watcher->name_space, watcher->identity.id)].insert(watcher->number);
  }
  Group& group = groups_[watcher->name_space];
  group.watchers.insert(watcher->number);
  if (ready_ && group.watchers.size() == 1) Refresh(group);
  if (progress_timer_ == nullptr) ArmProgress();
  if (MayBegin(*watcher)) {
    watcher->waiting = false;
    Begin(*watcher);
    Schedule(*watcher);
  } else {
    waiting_.insert(watcher->number);
    if (waiting_timer_ == nullptr) ArmBarrier();
  }
  return std::make_unique<Handle>(*this, std::move(watcher));
}

// Its client has gone.
void ConfigWatches::Leave(Watcher& watcher) {
  const bool silent = watcher.state == cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
  if (!watcher.ended && ready_ && silent && watcher.has != nullptr) {
    reports_.Leave(watcher.name_space, watcher.identity.id, *watcher.has, watcher.given, loop_.Now());
  }
  Remove(watcher);
}

void ConfigWatches::Remove(Watcher& watcher) {
  if (std::exchange(watcher.ended, true)) return;
  const WatcherPtr self = watchers_[watcher.number];  // for the time of this call
  waiting_.erase(watcher.number);
  const auto group = groups_.find(watcher.name_space);
  group->second.watchers.erase(watcher.number);
  if (group->second.watchers.empty()) {
    for (const std::string& ancestor : group->second.ancestry) {
      const auto affected = affected_.find(ancestor);
      affected->second.erase(group->first);
      if (affected->second.empty()) affected_.erase(affected);
    }
    groups_.erase(group);
  }
  if (!watcher.identity.id.empty()) {
    const auto client = by_client_.find(ConfigClientKey(watcher.name_space, watcher.identity.id));
    client->second.erase(watcher.number);
    if (client->second.empty()) by_client_.erase(client);
  }
  watchers_.erase(watcher.number);
}

void ConfigWatches::Resume(Watcher& watcher) {
  if (watcher.ended || !std::exchange(watcher.behind, false)) return;
  // In a turn of its own: this may have been called from within the sink.
  Schedule(watcher);
}

// --- What changes ---

// Finds out anew on which namespaces a group's views rest.
void ConfigWatches::Refresh(Group& group) {
  const std::string& name = watchers_[*group.watchers.begin()]->name_space;
  std::set<std::string> ancestry = catalog_.AncestryOf(name);
  for (const std::string& former : group.ancestry) {
    if (ancestry.contains(former)) continue;
    const auto affected = affected_.find(former);
    affected->second.erase(name);
    if (affected->second.empty()) affected_.erase(affected);
  }
  for (const std::string& ancestor : ancestry) affected_[ancestor].insert(name);
  group.ancestry = std::move(ancestry);
}

void ConfigWatches::OnChanged(const std::set<std::string>& changed) {
  if (!ready_) return;
  reports_.ForgetEnded();
  std::set<std::string> names;
  for (const std::string& name : changed) {
    const auto affected = affected_.find(name);
    if (affected != affected_.end()) names.insert(affected->second.begin(), affected->second.end());
  }
  for (const std::string& name : names) {
    Group& group = groups_.at(name);
    Refresh(group);
    for (const uint64_t number : group.watchers) Schedule(*watchers_[number]);
  }
  if (!waiting_.empty()) PlaceWaiting();
}

void ConfigWatches::OnRead() {
  ready_ = true;
  reports_.ForgetEnded();
  for (auto& [name, group] : groups_) {
    Refresh(group);
    for (const uint64_t number : group.watchers) Schedule(*watchers_[number]);
  }
  PlaceWaiting();
}

// --- Where a watch begins ---

bool ConfigWatches::MayBegin(const Watcher& watcher) const {
  return ready_ && (watcher.after <= catalog_.revision() || watcher.nobody_has_it);
}

void ConfigWatches::Begin(Watcher& watcher) {
  watcher.begun = true;
  // Of another cluster, or of an older copy of this one: nothing that it says counts.
  const bool unknown = watcher.after > catalog_.revision();
  if (!unknown) watcher.revision = watcher.after;
  if (!watcher.after_version.empty()) {
    const auto had = ConfigChain::ParseVersion(watcher.after_version);
    if (!unknown && had.has_value() && had->front().name_space == watcher.name_space) {
      watcher.has = views_.Find(watcher.after_version, *had);
      // A restored cluster goes on far above the revisions of the old one, and gives the numbers of releases
      // that the backup has not to others.
      const bool others =
          watcher.has != nullptr && watcher.after != Revision(0) && watcher.has->published() > watcher.after;
      if (others) watcher.has = nullptr;
    }
    watcher.reset = watcher.has == nullptr;
  } else {
    watcher.reset = unknown;
  }
}

// Each begins when it is its turn to be sent something: there may be very many.
void ConfigWatches::PlaceWaiting() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    Watcher& watcher = *watchers_[*next];
    if (!MayBegin(watcher)) {
      ++next;
      continue;
    }
    next = waiting_.erase(next);
    watcher.waiting = false;
    Schedule(watcher);
  }
}

void ConfigWatches::ArmBarrier() {
  waiting_timer_ = loop_.After(kBetweenBarriers, [this] {
    if (waiting_.empty()) return waiting_timer_.reset();
    barrier_([this, last = *waiting_.rbegin(), alive = alive_](bool confirmed) {
      if (!*alive) return;
      for (const uint64_t number : waiting_) {
        if (confirmed && number <= last) watchers_[number]->nobody_has_it = true;
      }
      PlaceWaiting();
      EndLate();
      ArmBarrier();
    });
  });
}

// Their clients have seen what this member has not, and nobody says that it is void: another member has it.
void ConfigWatches::EndLate() {
  std::vector<WatcherPtr> late;
  for (const uint64_t number : waiting_) {
    if (ready_ && loop_.Now() >= watchers_[number]->wait_until) late.push_back(watchers_[number]);
  }
  for (const WatcherPtr& watcher : late) {
    if (watcher->ended) continue;
    Remove(*watcher);
    watcher->sink->OnEnd(absl::UnavailableError(
        absl::StrCat("this member is at revision ", catalog_.revision().value(), " and has not reached ",
                     watcher->after.value(), ", which the client has seen: use another member")));
  }
}

// --- Sending ---

void ConfigWatches::Schedule(Watcher& watcher) {
  if (watcher.waiting || watcher.behind || std::exchange(watcher.pending, true)) return;
  pending_.push_back(watchers_[watcher.number]);
  Post();
}

void ConfigWatches::Post() {
  if (std::exchange(posted_, true)) return;
  loop_.Post([this, alive = alive_] {
    if (!*alive) return;
    posted_ = false;
    Work();
  });
}

void ConfigWatches::Work() {
  const absl::Duration until = loop_.Now() + kMatchSlice;
  while (!pending_.empty()) {
    const WatcherPtr watcher = pending_.front().lock();
    pending_.pop_front();
    if (watcher != nullptr && !watcher->ended) {
      watcher->pending = false;
      Deliver(*watcher);
    }
    if (loop_.Now() >= until) break;
  }
  if (!pending_.empty()) Post();
}

// The caller holds the watcher: its sink may end it.
void ConfigWatches::Deliver(Watcher& watcher) {
  while (!watcher.ended && !watcher.behind) {
    if (watcher.step == nullptr && !BeginStep(watcher)) break;
    const ConfigWatchStepPtr step = watcher.step;
    const auto& part = step->parts[watcher.next_part++];
    if (watcher.next_part == step->parts.size()) {
      watcher.has = std::exchange(watcher.to, nullptr);
      watcher.revision = step->revision;
      watcher.step = nullptr;
      watcher.next_part = 0;
      watcher.state = cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
      watcher.reason.clear();
    }
    watcher.sent = true;
    watcher.progress_due = false;
    ++counted_.responses_sent;
    if (!watcher.sink->OnResponse(part)) watcher.behind = true;
  }
  if (!watcher.ended && !watcher.behind && std::exchange(watcher.progress_due, false)) SendProgress(watcher);
}

// False: the client has what it is to have.
bool ConfigWatches::BeginStep(Watcher& watcher) {
  if (!ready_) return false;
  if (!watcher.begun) Begin(watcher);
  ConfigChain chain = catalog_.ChainFor(watcher.name_space, watcher.identity);
  watcher.selected = chain.selected_here;
  watcher.given = std::move(chain.given);
  const std::string version = chain.Version();
  if (watcher.has != nullptr && watcher.has->version() == version) return false;
  const ConfigViewPtr to = views_.Find(version, chain.releases);
  if (to == nullptr) return false;  // damaged data: the state is about to be replaced
  if (watcher.has == nullptr) ++counted_.full_states_sent;
  watcher.step =
      steps_.Between(watcher.has, to, chain.changed, watcher.revision, std::exchange(watcher.reset, false));
  watcher.to = to;
  watcher.next_part = 0;
  return true;
}

void ConfigWatches::SendProgress(Watcher& watcher) {
  if (!ready_ || watcher.has == nullptr) return;
  watcher.revision = catalog_.revision();
  ++counted_.responses_sent;
  if (!watcher.sink->OnResponse(steps_.Progress())) watcher.behind = true;
}

void ConfigWatches::ArmProgress() {
  progress_timer_ = loop_.After(ProgressTurns::kEvery, [this] {
    ArmProgress();
    using Turn = ProgressTurns::Turn;
    const Turn turn = turns_.Next(loop_.Now(), header_(catalog_.revision()).age_ms());
    if (turn == Turn::kNobody) return;
    for (const auto& [number, watcher] : watchers_) {
      if (std::exchange(watcher->sent, false) && turn != Turn::kEverybody) continue;
      watcher->progress_due = true;
      Schedule(*watcher);
    }
  });
}

void ConfigWatches::EndAll(const absl::Status& why) {
  while (!watchers_.empty()) {
    const WatcherPtr watcher = watchers_.begin()->second;
    Remove(*watcher);
    watcher->sink->OnEnd(why);
  }
}

// --- What clients report ---

bool ConfigWatches::Report(const cairn::v1::ReportConfigRequest& request) {
  const auto client = by_client_.find(ConfigClientKey(request.namespace_(), request.client_id()));
  if (client == by_client_.end()) {
    if (!request.rejected()) TakeBack(request);
    return false;
  }
  bool counted = false;
  for (const uint64_t number : client->second) {
    Watcher& watcher = *watchers_[number];
    if (watcher.has == nullptr || watcher.has->version() != request.version()) continue;
    watcher.state =
        request.rejected() ? cairn::v1::CONFIG_CLIENT_STATE_REJECTED : cairn::v1::CONFIG_CLIENT_STATE_APPLIED;
    watcher.reason = request.rejected() ? request.reason() : "";
    reports_.Take(request, *watcher.has, watcher.given);
    counted = true;
  }
  if (!counted) return false;
  ++counted_.reports;
  if (request.rejected()) ++counted_.rejections;
  return true;
}

void ConfigWatches::TakeBack(const cairn::v1::ReportConfigRequest& applied) {
  if (by_client_.contains(ConfigClientKey(applied.namespace_(), applied.client_id()))) return;
  reports_.TakeBack(applied);
}

std::vector<cairn::v1::ReportConfigRequest> ConfigWatches::BackFrom(const ConfigNamespace& name_space,
                                                                    const internal::ConfigTotals& totals,
                                                                    size_t limit) const {
  std::vector<cairn::v1::ReportConfigRequest> found;
  const std::set<uint64_t> rejected(totals.rejected_by().begin(), totals.rejected_by().end());
  std::set<uint64_t> left(totals.gone_by().begin(), totals.gone_by().end());
  left.insert(totals.leaving().begin(), totals.leaving().end());
  const ReleaseName target{name_space.name, name_space.head.rollout().target()};
  const auto groups = affected_.find(name_space.name);
  if (groups == affected_.end() || (rejected.empty() && left.empty())) return found;
  for (const std::string& name : groups->second) {
    for (const uint64_t number : groups_.at(name).watchers) {
      const Watcher& watcher = *watchers_.at(number);
      const bool applied =
          watcher.state == cairn::v1::CONFIG_CLIENT_STATE_APPLIED && watcher.has->Has(target);
      if (!left.contains(watcher.client) && !(applied && rejected.contains(watcher.client))) continue;
      if (found.size() >= limit) return found;
      cairn::v1::ReportConfigRequest& back = found.emplace_back();
      back.set_namespace_(name);
      back.set_client_id(watcher.identity.id);
      if (applied) back.set_version(watcher.has->version());
    }
  }
  return found;
}

// Whether it is to have the target of that rollout, also by way of a parent.
bool ConfigWatches::IsSelected(const Watcher& watcher, const ConfigNamespace& rolling_out) const {
  const internal::ConfigRolloutRecord& rollout = rolling_out.head.rollout();
  const auto in = [&](const std::vector<ConfigChain::Given>& given) {
    return std::any_of(given.begin(), given.end(),
                       [&](const auto& each) { return each.rollout == rollout.id(); });
  };
  if (!watcher.waiting && !watcher.pending && !watcher.behind) return in(watcher.given);
  // Of very many, all may be pending just now: chains are put together only where it matters.
  if (rolling_out.selection == nullptr ||
      !rolling_out.selection->Selects(rollout.id(), rollout.step(), watcher.identity)) {
    return false;
  }
  return watcher.name_space == rolling_out.name ||
         in(catalog_.ChainFor(watcher.name_space, watcher.identity).given);
}

void ConfigWatches::Count(const ConfigNamespace& name_space, internal::ConfigTotals* totals) const {
  const int64_t rollout = name_space.head.rollout().id();
  const ReleaseName target{name_space.name, name_space.head.rollout().target()};
  RolloutCount count(reports_, name_space);
  const auto groups = affected_.find(name_space.name);
  if (groups != affected_.end()) {
    for (const std::string& name : groups->second) {
      // A client that watches twice, from two processes with one id by mistake, is one client.
      std::set<std::string_view> seen;
      for (const uint64_t number : groups_.at(name).watchers) {
        const Watcher& watcher = *watchers_.at(number);
        count.NoteHere(watcher.client);
        if (!IsSelected(watcher, name_space) || !seen.insert(watcher.identity.id).second) continue;
        cairn::v1::ConfigClientState says = cairn::v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
        if (watcher.has != nullptr && watcher.has->Has(target)) {
          says = reports_.HasApplied(rollout, watcher.client) ? cairn::v1::CONFIG_CLIENT_STATE_APPLIED
                                                              : watcher.state;
        }
        count.Add(name, watcher.identity.id, says, watcher.reason);
      }
    }
  }
  count.FillIn(loop_.Now(), totals);
}

void ConfigWatches::List(const std::string& name_space, uint32_t limit,
                         cairn::v1::ListConfigClientsResponse* response) const {
  for (const auto& [name, group] : groups_) {
    if (!name_space.empty() && name != name_space) continue;
    for (const uint64_t number : group.watchers) {
      if (static_cast<uint32_t>(response->clients_size()) >= limit) return response->set_more(true);
      const Watcher& watcher = *watchers_.at(number);
      cairn::v1::ConfigClientInfo* client = response->add_clients();
      client->set_member_id(header_(catalog_.revision()).member_id());
      client->set_namespace_(name);
      client->set_client_id(watcher.identity.id);
      client->set_client_name(watcher.client_name);
      client->set_peer_address(watcher.peer_address);
      if (watcher.has != nullptr) {
        client->set_version(watcher.has->version());
        client->set_release(watcher.has->release());
      }
      client->set_state(watcher.state);
      client->set_reason(watcher.reason);
      client->set_watching_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(loop_.Now() - watcher.since)));
      client->set_selected(watcher.selected);
    }
  }
}

ConfigWatchStats ConfigWatches::stats() const {
  ConfigWatchStats stats = counted_;
  stats.responses_made = steps_.responses_made();
  stats.watches = watchers_.size();
  for (const auto& [number, watcher] : watchers_) stats.behind += watcher->behind ? 1 : 0;
  return stats;
}

}  // namespace cairn::server
