#include "tests/simulation/config_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::sim {
namespace {

constexpr char kConfigService[] = "sim/run/service";
constexpr char kParent[] = "sim/run/all";
constexpr int kWatchers = 5;
constexpr int kCanaries = 2;
// Keys k0, k1, …: the parent's begin later, so that some are in both.
constexpr int kKeys = 7;
constexpr int kFirstOfParent = 3;
constexpr absl::Duration kConfigWatchCare = absl::Milliseconds(150);
constexpr int64_t kBegin = 1'700'000'000'000;  // milliseconds since 1970
// A guard looks once a second, and members say as often what their clients reported.
constexpr absl::Duration kGuardTime = absl::Seconds(5);
// What has changed so long ago has been shown to everybody who is connected.
constexpr absl::Duration kShownWithin = absl::Seconds(2);

RolloutPhase PhaseOf(cairn::v1::RolloutState state) {
  switch (state) {
    case cairn::v1::ROLLOUT_STATE_RUNNING:
      return RolloutPhase::kRunning;
    case cairn::v1::ROLLOUT_STATE_COMPLETED:
      return RolloutPhase::kCompleted;
    case cairn::v1::ROLLOUT_STATE_ABORTED:
      return RolloutPhase::kAborted;
    default:
      return RolloutPhase::kNone;
  }
}

ConfigHeadState HeadStateOf(const internal::ConfigHead& head) {
  const internal::ConfigRolloutRecord& rollout = head.rollout();
  return {head.current(),          head.newest(),
          head.oldest(),           rollout.id(),
          rollout.base(),          rollout.target(),
          rollout.step(),          PhaseOf(rollout.state()),
          rollout.reason(),        rollout.moved_by() == server::kBakeAuthor,
          rollout.has_paused_by(), rollout.skipped_steps_size()};
}

// Surely nothing was published.
bool IsRefusal(const absl::Status& status) {
  return absl::IsAborted(status) || absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status) ||
         absl::IsNotFound(status);
}

ConfigItems ItemsOf(const google::protobuf::RepeatedPtrField<cairn::v1::ConfigItem>& items) {
  ConfigItems states;
  for (const cairn::v1::ConfigItem& item : items) states[item.key()] = sim::StateOf(item);
  return states;
}

ConfigShown ShownBy(const std::string& name, const cairn::v1::GetConfigResponse& response) {
  return {name, response.header().revision(), ReleasesOf(response.version()), ItemsOf(response.items())};
}

void AddPlan(const ConfigAsked& asked, cairn::v1::RolloutPlan* plan) {
  for (const ConfigStep& step : asked.steps) {
    cairn::v1::RolloutStep* added = plan->add_steps();
    if (step.canaries) (*added->add_selectors()->mutable_labels())["canary"] = "yes";
    if (step.percent > 0) added->add_selectors()->set_percent(step.percent);
  }
  plan->set_bake_s(static_cast<uint32_t>(absl::ToInt64Seconds(asked.bake)));
  // The watchers can be cut off for long, and the history does not know for how long.
  plan->mutable_guard()->set_max_lost_percent(100);
  const ConfigGuard& guard = asked.guard;
  guard.max_rejected.has_value() ? plan->mutable_guard()->set_max_rejected(*guard.max_rejected)
                                 : plan->mutable_guard()->set_max_rejected_percent(100);
  if (guard.min_applied_percent > 0) {
    plan->mutable_guard()->set_min_applied_percent(guard.min_applied_percent);
    plan->mutable_guard()->set_within_s(static_cast<uint32_t>(absl::ToInt64Seconds(guard.within)));
  }
}

}  // namespace

ConfigClients::ConfigClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                             const Options& options)
    : ServiceClients(keys),
      scheduler_(scheduler),
      dice_(seed),
      pick_(pick),
      calls_(scheduler, std::move(pick), [this](const Member& member) { return Of(member); }),
      options_(options),
      history_({options.clock_error, kParent}) {
  for (int i = 0; i < kWatchers; ++i) {
    watchers_.push_back(
        std::make_unique<ConfigWatcher>(kConfigService, ConfigReader{absl::StrCat("c", i), i < kCanaries},
                                        ConfigWatcher::World{scheduler_, dice_, history_, calls_}));
  }
}

ConfigClients::~ConfigClients() {
  watchers_.clear();
  served_.clear();
}

void ConfigClients::Start() {
  PublishEdit(kParent);
  Operate();
  Read();
  TendWatchers();
}

void ConfigClients::Finish() {
  finished_ = true;
  for (auto& watcher : watchers_) watcher->Finish();
  PublishLast();
}

// --- Members ---

void ConfigClients::OnStart(Member& member) {
  server::ConfigOptions options;
  options.wall_clock_ms = [this] { return kBegin + absl::ToInt64Milliseconds(scheduler_.now()); };
  served_[member.id()] =
      std::make_unique<server::ConfigService>(member.node(), member.node().queries(), options);
}

void ConfigClients::OnApplied(const storage::RevisionEvents& revision) {
  ConfigChanges changes;
  for (const storage::Event& event : revision.events) {
    if (!TableListener::IsSystem(event) || event.is_delete) continue;
    for (const char* name : {kParent, kConfigService}) {
      if (!event.key.starts_with(storage::ConfigReleasePrefix(name))) continue;
      const auto record = TableListener::RecordOf<internal::ConfigReleaseRecord>(event);
      changes.push_back(
          {name, ConfigReleaseState{record.number(), record.base(), record.restored(), record.comment()},
           std::nullopt});
    }
  }
  for (const storage::Event& event : revision.events) {
    storage::ConfigKey key;
    if (!TableListener::IsSystem(event) || !storage::ParseConfigKey(event.key, &key)) continue;
    if (key.kind == storage::ConfigKind::kTotals && !event.is_delete) {
      const auto totals = TableListener::RecordOf<internal::ConfigTotals>(event);
      const std::set<uint64_t> clients(totals.rejected_by().begin(), totals.rejected_by().end());
      changes.push_back(
          {std::string(key.name_space), std::nullopt, std::nullopt, std::pair(key.member, clients)});
    }
    if (key.kind != storage::ConfigKind::kHead) continue;
    changes.push_back({std::string(key.name_space), std::nullopt,
                       event.is_delete ? ConfigHeadState()
                                       : HeadStateOf(TableListener::RecordOf<internal::ConfigHead>(event))});
  }
  history_.OnApplied(revision.revision.value(), changes, scheduler_.now());
}

void ConfigClients::OnStop(Member& member) {
  for (auto& watcher : watchers_) {
    if (watcher->member() == &member) watcher->Disconnect(/*forget=*/false);
  }
  served_.erase(member.id());
}

server::ConfigService* ConfigClients::Of(const Member& member) const {
  const auto served = served_.find(member.id());
  return served == served_.end() ? nullptr : served->second.get();
}

// --- Publishers ---

void ConfigClients::Operate() {
  if (finished_) return;
  scheduler_.After(dice_.Between(absl::Milliseconds(50), absl::Milliseconds(700)), [this] { Operate(); });
  const std::string name = dice_.Chance(0.7) ? kConfigService : kParent;
  const uint64_t die = dice_.Below(100);
  // A clock needs seconds without another publication.
  if (options_.bakes && history_.newest(kConfigService).runs()) {
    if (dice_.Chance(history_.newest(kConfigService).paused ? 0.2 : 0.02)) MoveRollout(kConfigService);
    return;
  }
  if (die < 30 && history_.newest(name).runs()) {
    MoveRollout(name);
  } else if (die < 70) {
    PublishEdit(name);
  } else if (die < 80) {
    PublishDraft(name);
  } else if (die < 90) {
    Rollback(name);
  } else if (die < 97) {
    SetRetention(name);
  } else {
    Delete(kConfigService);
  }
}

std::string ConfigClients::NewComment(std::string_view verdict) {
  return absl::StrCat("p", ++publications_, std::string(verdict));
}

// Every value says which publication it is of.
void ConfigClients::Edit(const std::string& comment, ConfigAsked* asked, cairn::v1::ConfigEdit* edit) {
  const bool of_parent = asked->name_space == kParent;
  asked->clear = dice_.Chance(0.5);
  edit->set_clear(asked->clear);
  const auto set = [&](const std::string& key, std::string value, bool hidden) {
    cairn::v1::ConfigItem* item = edit->add_set();
    item->set_key(key);
    item->set_value(value);
    item->set_hidden(hidden);
    item->set_secret(false);  // A member that is behind then tries the edit without catching up first.
    if (value.starts_with('"')) item->set_format(cairn::v1::CONFIG_FORMAT_JSON);
    asked->edit[key] = ConfigItemState{std::move(value), hidden};
  };
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = absl::StrCat("k", of_parent ? i + kFirstOfParent : i);
    if (!asked->clear && !dice_.Chance(0.4)) continue;
    const uint64_t die = dice_.Below(10);
    if (die == 0 && !asked->clear) {
      edit->add_remove(key);
      asked->edit[key] = std::nullopt;
    } else if (die == 1) {
      set(key, "", /*hidden=*/true);
    } else if (die == 2) {
      set(key, absl::StrCat("\"", comment, "\""), /*hidden=*/false);
    } else {
      const size_t filling = i % 2 == 0 ? options_.large_value_bytes : 0;
      set(key, absl::StrCat(comment, std::string(filling, '.')), /*hidden=*/false);
    }
  }
  if (of_parent) return;
  set(std::string(ConfigWatcher::kVerdict), comment, /*hidden=*/false);
  const ConfigHeadState parent = history_.newest(kParent);
  if (history_.newest(kConfigService).current != 0 && !dice_.Chance(0.15)) return;
  const bool pinned = parent.oldest != 0 && dice_.Chance(0.3);
  asked->parent_release = pinned ? parent.oldest + dice_.Below(parent.newest - parent.oldest + 1) : 0;
  cairn::v1::ConfigParent* added = edit->mutable_parents()->add_parents();
  added->set_namespace_(kParent);
  added->set_release(*asked->parent_release);
}

void ConfigClients::DrawRollout(ConfigAsked* asked) {
  double percent = 0;
  for (uint64_t left = 1 + dice_.Below(3); left > 0; --left) {
    percent = std::min(100.0, percent + 30.0 * static_cast<double>(dice_.Below(4)));
    asked->steps.push_back({percent == 0 || dice_.Chance(0.5), percent});
  }
  if (asked->name_space == kConfigService && options_.bakes) {
    asked->bake = absl::Seconds(1 + dice_.Below(3));
    asked->steps.push_back({/*canaries=*/false, /*percent=*/100});
    asked->guard.max_rejected = static_cast<uint32_t>(dice_.Below(3));
    return;
  }
  const uint64_t die = dice_.Below(3);
  if (die == 0) asked->guard.max_rejected = static_cast<uint32_t>(dice_.Below(2));
  if (die != 1) return;
  asked->guard.min_applied_percent = dice_.Chance(0.5) ? 50 : 100;
  asked->guard.within = absl::Seconds(1 + dice_.Below(4));
}

template <typename Request>
void ConfigClients::Describe(const std::string& comment, ConfigAsked asked, Request* request) {
  request->set_namespace_(asked.name_space);
  request->set_comment(comment);
  request->set_abort_rollout(asked.aborts_rollout);
  if (asked.base.has_value()) request->set_base(*asked.base);
  if (!asked.steps.empty()) AddPlan(asked, request->mutable_rollout());
  history_.AsksToPublish(comment, std::move(asked));
}

ConfigClients::Publishing ConfigClients::Answer(const std::string& comment,
                                                std::function<void(bool ok)> then) {
  return calls_.Once<cairn::v1::PublishResponse>(
      [this, comment, floor = history_.known(),
       then = std::move(then)](const absl::StatusOr<cairn::v1::PublishResponse>& response) {
        if (response.ok() ? response->unchanged() : IsRefusal(response.status())) {
          history_.Refused(comment);
        } else if (response.ok()) {
          history_.Published(comment, response->release().number(), response->release().revision(), floor);
        }
        if (then) then(response.ok());
      });
}

void ConfigClients::PublishEdit(const std::string& name) {
  const std::string comment = NewComment(dice_.Chance(0.3) ? ConfigWatcher::kBad : "");
  ConfigAsked asked;
  asked.name_space = name;
  cairn::v1::PublishRequest request;
  Edit(comment, &asked, request.mutable_edit());
  // From then on the documents are checked as a whole.
  if (dice_.Chance(0.1)) request.mutable_edit()->set_schema(dice_.Chance(0.6) ? R"({"type":"object"})" : "");
  if (dice_.Chance(0.5)) asked.base = history_.newest(name).current;
  asked.aborts_rollout = dice_.Chance(0.3);
  if (dice_.Chance(0.5)) DrawRollout(&asked);
  Describe(comment, std::move(asked), &request);
  calls_.At([request, done = Answer(comment)](server::ConfigService& service) {
    service.Publish(Caller::Anonymous(), request, done);
  });
}

// Each draft is edited once, so that it is known what it holds.
void ConfigClients::PublishDraft(const std::string& name) {
  const std::string comment = NewComment("");
  auto asked = std::make_shared<ConfigAsked>();
  asked->name_space = name;
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(name);
  edit.set_draft(comment);
  Edit(comment, asked.get(), edit.mutable_edit());
  asked->aborts_rollout = dice_.Chance(0.3);
  auto edited = calls_.Once<cairn::v1::EditDraftResponse>(
      [this, comment, asked](const absl::StatusOr<cairn::v1::EditDraftResponse>& response) {
        if (!response.ok()) return DiscardDraft(asked->name_space, comment);
        cairn::v1::PublishRequest request;
        request.set_draft(comment);
        asked->base = response->draft().base();
        Describe(comment, *asked, &request);
        auto done = Answer(comment, [this, comment, asked](bool ok) {
          if (!ok) DiscardDraft(asked->name_space, comment);
        });
        calls_.At([request, done](server::ConfigService& service) {
          service.Publish(Caller::Anonymous(), request, done);
        });
      });
  calls_.At([edit, edited](server::ConfigService& service) {
    service.EditDraft(Caller::Anonymous(), edit, edited);
  });
}

void ConfigClients::DiscardDraft(const std::string& name, const std::string& draft) {
  cairn::v1::DiscardDraftRequest request;
  request.set_namespace_(name);
  request.set_draft(draft);
  auto done = calls_.Once<cairn::v1::DiscardDraftResponse>([](const auto&) {});
  calls_.At([request, done](server::ConfigService& service) {
    service.DiscardDraft(Caller::Anonymous(), request, done);
  });
}

void ConfigClients::Rollback(const std::string& name) {
  const ConfigHeadState head = history_.newest(name);
  if (head.oldest == 0) return;
  const std::string comment = NewComment("");
  ConfigAsked asked;
  asked.name_space = name;
  asked.restores = head.oldest + dice_.Below(head.newest - head.oldest + 1);
  asked.aborts_rollout = dice_.Chance(0.5);
  if (dice_.Chance(0.3)) DrawRollout(&asked);
  cairn::v1::RollbackRequest request;
  request.set_to(asked.restores);
  Describe(comment, std::move(asked), &request);
  calls_.At([request, done = Answer(comment)](server::ConfigService& service) {
    service.Rollback(Caller::Anonymous(), request, done);
  });
}

// All services reject it, so its guard has to end it.
void ConfigClients::PublishLast() {
  const std::string comment = NewComment(ConfigWatcher::kBad);
  ConfigAsked asked;
  asked.name_space = kConfigService;
  asked.edit[std::string(ConfigWatcher::kVerdict)] = ConfigItemState{comment};
  asked.steps = {{/*canaries=*/true, /*percent=*/100}};
  asked.guard.max_rejected = 0;
  asked.aborts_rollout = true;
  cairn::v1::PublishRequest request;
  cairn::v1::ConfigItem* item = request.mutable_edit()->add_set();
  item->set_key(std::string(ConfigWatcher::kVerdict));
  item->set_value(comment);
  item->set_secret(false);
  Describe(comment, std::move(asked), &request);
  auto done = Answer(comment, [this](bool ok) {
    if (!ok) scheduler_.After(absl::Milliseconds(300), [this] { PublishLast(); });
  });
  calls_.At([request, done](server::ConfigService& service) {
    service.Publish(Caller::Anonymous(), request, done);
  });
}

void ConfigClients::MoveRollout(const std::string& name) {
  const int64_t rollout = history_.newest(name).rollout;
  auto done = calls_.Once<cairn::v1::GetRolloutResponse>([](const auto&) {});
  if (options_.bakes && (history_.newest(name).paused || dice_.Chance(0.5))) {
    cairn::v1::PauseRolloutRequest request;
    request.set_namespace_(name);
    request.set_resume(history_.newest(name).paused);
    return calls_.At([request, done](server::ConfigService& service) {
      service.PauseRollout(Caller::Anonymous(), request, done);
    });
  }
  if (dice_.Chance(0.25)) {
    history_.AsksToAbort(rollout);
    cairn::v1::AbortRolloutRequest request;
    request.set_namespace_(name);
    request.set_id(rollout);
    request.set_reason("by hand");
    return calls_.At([request, done](server::ConfigService& service) {
      service.AbortRollout(Caller::Anonymous(), request, done);
    });
  }
  cairn::v1::PromoteRolloutRequest request;
  request.set_namespace_(name);
  request.set_id(rollout);
  request.set_complete(dice_.Chance(0.15));
  history_.AsksToPromote(rollout, request.complete());
  calls_.At([request, done](server::ConfigService& service) {
    service.PromoteRollout(Caller::Anonymous(), request, done);
  });
}

void ConfigClients::SetRetention(const std::string& name) {
  cairn::v1::SetRetentionRequest request;
  request.set_namespace_(name);
  request.mutable_retention()->set_releases(1 + static_cast<uint32_t>(dice_.Below(6)));
  auto done = calls_.Once<cairn::v1::SetRetentionResponse>([](const auto&) {});
  calls_.At([request, done](server::ConfigService& service) {
    service.SetRetention(Caller::Anonymous(), request, done);
  });
}

void ConfigClients::Delete(const std::string& name) {
  cairn::v1::DeleteConfigRequest request;
  request.set_despite_clients(true);
  request.set_namespace_(name);
  request.set_abort_rollout(dice_.Chance(0.5));
  history_.AsksToDelete(name);
  auto done = calls_.Once<cairn::v1::DeleteConfigResponse>([](const auto&) {});
  calls_.At([request, done](server::ConfigService& service) {
    service.Delete(Caller::Anonymous(), request, done);
  });
}

// --- Those who look ---

void ConfigClients::Read() {
  scheduler_.After(dice_.Between(absl::Milliseconds(20), absl::Milliseconds(300)), [this] { Read(); });
  const std::string name = dice_.Chance(0.8) ? kConfigService : kParent;
  if (dice_.Chance(0.6)) {
    ReadEffective(name);
  } else {
    ReadRelease(name);
  }
}

void ConfigClients::ReadEffective(const std::string& name) {
  ConfigReader reader = watchers_[dice_.Below(watchers_.size())]->reader();
  if (dice_.Chance(0.2)) reader.id.clear();
  cairn::v1::GetConfigRequest request;
  request.set_namespace_(name);
  Fill(reader, request.mutable_client());
  request.mutable_read()->set_stale(dice_.Chance(0.3));
  const int64_t floor = request.read().stale() ? 0 : history_.known();
  auto done = calls_.Once<cairn::v1::GetConfigResponse>(
      [this, name, reader, floor](const absl::StatusOr<cairn::v1::GetConfigResponse>& response) {
        if (response.ok()) history_.Shown(reader, ShownBy(name, *response), floor, "a read");
      });
  calls_.At([request, done](server::ConfigService& service) {
    service.Get(Caller::Anonymous(), request, "10.0.0.1:40000", done);
  });
}

void ConfigClients::ReadRelease(const std::string& name) {
  const ConfigHeadState head = history_.newest(name);
  if (head.oldest == 0) return;
  cairn::v1::GetReleaseRequest request;
  request.set_namespace_(name);
  request.set_number(head.oldest + dice_.Below(head.newest - head.oldest + 1));
  request.mutable_read()->set_stale(dice_.Chance(0.3));
  auto done = calls_.Once<cairn::v1::GetReleaseResponse>(
      [this, request,
       floor = history_.known()](const absl::StatusOr<cairn::v1::GetReleaseResponse>& response) {
        if (response.ok()) {
          history_.ReleaseShown(request.namespace_(), request.number(), ItemsOf(response->items()),
                                response->header().revision());
        } else if (absl::IsNotFound(response.status()) && !request.read().stale()) {
          history_.ReleaseMissed(request.namespace_(), request.number(), floor);
        }
      });
  calls_.At([request, done](server::ConfigService& service) {
    service.GetRelease(Caller::Anonymous(), request, done);
  });
}

void ConfigClients::TendWatchers() {
  scheduler_.After(kConfigWatchCare, [this] { TendWatchers(); });
  for (auto& watcher : watchers_) {
    watcher->Tend();
    if (watcher->connected()) {
      if (!finished_ && dice_.Chance(options_.bakes ? 0.005 : 0.03))
        watcher->Disconnect(/*forget=*/dice_.Chance(0.3));
      continue;
    }
    Member* member = pick_();
    if (member == nullptr || member->paused() || Of(*member) == nullptr) continue;
    watcher->Connect(*member, *Of(*member));
  }
}

// --- The end ---

std::string ConfigClients::CheckEnd(const std::vector<Member*>& members, absl::Duration /*healed*/) {
  if (history_.incomplete()) return "";
  for (Member* member : members) {
    if (std::string broken = CheckMember(*member); !broken.empty()) return broken;
  }
  const absl::Duration now = scheduler_.now();
  const ConfigHeadState head = history_.newest(kConfigService);
  uint32_t rejected = 0;
  for (const auto& watcher : watchers_) {
    if (watcher->connected() && watcher->has_any() && history_.changed_at() + kShownWithin < now) {
      history_.Shown(watcher->reader(), watcher->ShownAt(history_.known()), 0, "a watch, at the end,");
    }
    if (watcher->RejectedSince(head.target) + kGuardTime < now) ++rejected;
  }
  if (head.runs() && history_.GuardForbids(head.rollout, rejected)) {
    return absl::StrCat("rollout ", head.rollout, " of ", kConfigService, " goes on though ", rejected,
                        " clients have rejected it long ago");
  }
  return history_.violation();
}

// It shows every release that is in the history, and answers at once what it knows.
std::string ConfigClients::CheckMember(Member& member) {
  server::ConfigService& service = *Of(member);
  for (const std::string name : {kParent, kConfigService}) {
    const ConfigHeadState head = history_.newest(name);
    for (uint64_t number = head.oldest; number != 0 && number <= head.newest; ++number) {
      cairn::v1::GetReleaseRequest request;
      request.set_namespace_(name);
      request.set_number(number);
      request.mutable_read()->set_stale(true);
      const auto status = std::make_shared<absl::Status>(absl::UnknownError("it does not answer"));
      service.GetRelease(
          Caller::Anonymous(), request,
          [this, name, number, status](const absl::StatusOr<cairn::v1::GetReleaseResponse>& response) {
            *status = response.status();
            if (!response.ok()) return;
            history_.ReleaseShown(name, number, ItemsOf(response->items()), response->header().revision());
          });
      if (!status->ok()) {
        return absl::StrCat("member ", member.id().value(), " can't show release ", number, " of ", name,
                            ": ", status->ToString());
      }
    }
  }
  return history_.violation();
}

}  // namespace cairn::sim
