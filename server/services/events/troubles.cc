#include "server/services/events/troubles.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/events/event_text.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kTroubleTick = absl::Seconds(1);
constexpr uint64_t kTicksBetweenWantedLists = 3;
constexpr uint64_t kTicksBetweenRolloutLooks = 15;
// A restart takes a few seconds. Without callers, the instances of a finished job must have time to leave the
// registry.
constexpr int64_t kWantedServiceFailsAfterMs = 5'000;
constexpr int64_t kOtherServiceFailsAfterMs = 60'000;
constexpr int64_t kServiceIsWellAfterMs = 10'000;
constexpr int64_t kWaitIsLongAfterMs = int64_t{10} * 60'000;
constexpr int64_t kAbortIsShownForMs = int64_t{60} * 60'000;
constexpr const char* kTroubleKinds[] = {"draft-waiting", "rollout-aborted", "rollout-waiting",
                                         "service-down", "service-mostly-down"};

bool HasFailedLongEnough(const ServiceLosses::Verdict& verdict, int64_t now_ms) {
  return now_ms - verdict.since_ms >=
         (verdict.is_wanted ? kWantedServiceFailsAfterMs : kOtherServiceFailsAfterMs);
}

v1::Event EventOfService(const char* type, const ServiceName& name, uint32_t healthy, uint32_t lost) {
  v1::Event event;
  event.set_type(type);
  event.set_automatic(true);
  event.set_name(absl::StrCat(name.name_space, "/", name.service));
  event.set_count(lost);
  event.mutable_service()->set_namespace_(name.name_space);
  event.mutable_service()->set_service(name.service);
  event.mutable_service()->set_healthy(healthy);
  return event;
}

v1::Event EventOfVerdict(const ServiceLosses::Verdict& verdict) {
  return EventOfService(verdict.healthy == 0 ? "service.down" : "service.mostly-down", verdict.name,
                        verdict.healthy, verdict.lost);
}

v1::Event EventOfWaitingRollout(const ConfigNamespace& name_space) {
  v1::Event event;
  event.set_type("rollout.waiting");
  event.set_automatic(true);
  event.set_name(name_space.name);
  event.set_release(name_space.head.rollout().target());
  event.set_step(name_space.head.rollout().step() + 1);
  event.set_steps(name_space.head.rollout().steps());
  return event;
}

v1::Trouble NewTrouble(const char* kind, const std::string& name, std::string text) {
  v1::Trouble trouble;
  trouble.set_kind(kind);
  trouble.set_name(name);
  trouble.set_text(std::move(text));
  return trouble;
}

}  // namespace

Troubles::Troubles(const Dependencies& member) : member_(member) {
  member_.journal.AddListener(std::bind_front(&Troubles::OnRecorded, this));
  member_.registry.queries().SetHandler(QueryKind::kWantedServices,
                                        std::bind_front(&Troubles::OnWantedElsewhere, this));
  tick_ = member_.kernel.loop().After(kTroubleTick, [this] { Tick(); });
}

Troubles::~Troubles() {
  member_.registry.SetLookupListener(nullptr);
  member_.registry.queries().SetHandler(QueryKind::kWantedServices, nullptr);
}

// --- Learning ---

void Troubles::OnRecorded(const JournalRecord& record, const v1::Event& event) {
  if (record.lane() == JournalRecord::INSTANCES) return losses_.OnInstanceEvent(event, record.time_ms());
  const std::string& type = event.type();
  if (type.starts_with("service.")) {
    const ServiceName name{event.service().namespace_(), event.service().service()};
    told_.erase(name);
    if (type.ends_with("down")) told_[name] = type;
  } else if (type == "rollout.waiting") {
    rollout_waits_.try_emplace(event.name(), RolloutWait{record.time_ms()}).first->second.is_told = true;
  } else if (type.starts_with("rollout.") ||
             (type.starts_with("release.") && type != "release.guard-changed")) {
    rollout_waits_.erase(event.name());
    aborts_.erase(event.name());
    if (type == "rollout.aborted" && event.automatic())
      aborts_[event.name()] = {record.time_ms(), SentenceOf(event, QuotePlainly)};
  }
}

std::string Troubles::OnWantedElsewhere(std::string_view question) {
  internal::WantedServices wanted;
  wanted.ParseFromArray(question.data(), static_cast<int>(question.size()));
  for (const internal::WantedServices::Name& name : wanted.names())
    losses_.OnWanted({name.namespace_(), name.service()}, member_.journal.NowMs());
  return "";
}

bool Troubles::Leads() const { return member_.kernel.leader() == member_.kernel.self(); }

void Troubles::Tick() {
  tick_ = member_.kernel.loop().After(kTroubleTick, [this] { Tick(); });
  if (member_.journal.has_gap() || !member_.registry.ready() || !member_.config.ready()) return;
  const int64_t now_ms = member_.journal.NowMs();
  JudgeServices(now_ms);
  if (Leads()) TellOfServices(now_ms);
  if (ticks_++ % kTicksBetweenRolloutLooks == 0) JudgeRollouts(now_ms);
}

void Troubles::JudgeServices(int64_t now_ms) {
  // After a restart, the callers of a failing service have not returned yet.
  if (!std::exchange(has_judged_, true)) {
    for (const auto& [name, type] : told_) losses_.OnWanted(name, now_ms);
  }
  ServiceLosses::Judgement judgement = losses_.Judge(
      member_.registry.catalog(), std::bind_front(&RegistryService::IsWatched, &member_.registry), now_ms);
  failing_ = std::move(judgement.failing);
  RegistryService::LookupListener on_lookup = [this](std::string_view name_space, std::string_view service) {
    losses_.OnLookup(name_space, service, member_.journal.NowMs());
  };
  member_.registry.SetLookupListener(losses_.empty() ? nullptr : std::move(on_lookup));
  if (judgement.wanted_here.empty() || ticks_ % kTicksBetweenWantedLists != 0) return;
  constexpr size_t kMostWantedNames = 2000;
  judgement.wanted_here.resize(std::min(judgement.wanted_here.size(), kMostWantedNames));
  internal::WantedServices wanted;
  for (const ServiceName& name : judgement.wanted_here) {
    internal::WantedServices::Name& sent = *wanted.add_names();
    sent.set_namespace_(name.name_space);
    sent.set_service(name.service);
  }
  for (const MemberInfo& other : member_.kernel.Members()) {
    if (other.id == member_.kernel.self()) continue;
    member_.registry.queries().Ask(other.id, QueryKind::kWantedServices, wanted.SerializeAsString(),
                                   kTroubleTick, [](const absl::StatusOr<std::string>&) {});
  }
}

void Troubles::TellOfServices(int64_t now_ms) {
  std::vector<v1::Event> events;
  for (const ServiceLosses::Verdict& verdict : failing_) {
    const auto told = told_.find(verdict.name);
    // A service that is on its way back says nothing until it has recovered.
    const bool is_news = told == told_.end() || (verdict.healthy == 0 && told->second != "service.down");
    if (is_news && HasFailedLongEnough(verdict, now_ms)) events.push_back(EventOfVerdict(verdict));
  }
  std::map<ServiceName, int64_t> well;
  for (const auto& [name, type] : told_) {
    if (std::ranges::binary_search(failing_, name, {}, &ServiceLosses::Verdict::name)) continue;
    const int64_t since_ms = well[name] = well_since_ms_.try_emplace(name, now_ms).first->second;
    if (now_ms - since_ms < kServiceIsWellAfterMs) continue;
    const CatalogService* service = member_.registry.catalog().Find(name.name_space, name.service);
    const uint32_t healthy = service == nullptr ? 0 : HealthyOnMerit(*service);
    events.push_back(EventOfService(healthy > 0 ? "service.recovered" : "service.retired", name, healthy, 0));
  }
  well_since_ms_ = std::move(well);
  for (const v1::Event& event : events) member_.journal.AddOwn(JournalRecord::CHANGES, event);
}

void Troubles::JudgeRollouts(int64_t now_ms) {
  std::erase_if(aborts_,
                [now_ms](const auto& entry) { return now_ms - entry.second.time_ms > kAbortIsShownForMs; });
  std::map<std::string, RolloutWait> waits;
  std::vector<v1::Event> events;
  for (const auto& [name, name_space] : member_.config.catalog().namespaces()) {
    if (!name_space.rolling_out() || !name_space.RolloutWaits()) continue;
    const RolloutWait& wait = waits[name] =
        rollout_waits_.try_emplace(name, RolloutWait{now_ms}).first->second;
    if (Leads() && !wait.is_told && now_ms - wait.since_ms >= kWaitIsLongAfterMs)
      events.push_back(EventOfWaitingRollout(name_space));
  }
  rollout_waits_ = std::move(waits);
  for (const v1::Event& event : events) member_.journal.AddOwn(JournalRecord::CHANGES, event);
}

// --- Answering ---

std::vector<Troubles::Found> Troubles::All() const {
  const int64_t now_ms = member_.journal.NowMs();
  std::vector<Found> all;
  for (const ServiceLosses::Verdict& verdict : failing_) {
    const v1::Event event = EventOfVerdict(verdict);
    v1::Trouble trouble = NewTrouble(verdict.healthy == 0 ? "service-down" : "service-mostly-down",
                                     event.name(), SentenceOf(event, QuotePlainly));
    trouble.set_namespace_(verdict.name.name_space);
    trouble.set_service(verdict.name.service);
    const CatalogService* listed =
        member_.registry.catalog().Find(verdict.name.name_space, verdict.name.service);
    trouble.set_is_unlisted(listed == nullptr || listed->instances.empty());
    all.push_back({std::move(trouble), told_.contains(verdict.name) || HasFailedLongEnough(verdict, now_ms)});
  }
  for (const auto& [name, abort] : aborts_)
    all.push_back({NewTrouble("rollout-aborted", name, abort.text), true});
  for (const auto& [name, name_space] : member_.config.catalog().namespaces()) {
    if (name_space.rolling_out() && name_space.RolloutWaits()) {
      const auto wait = rollout_waits_.find(name);
      all.push_back(
          {NewTrouble("rollout-waiting", name, SentenceOf(EventOfWaitingRollout(name_space), QuotePlainly)),
           wait != rollout_waits_.end() &&
               (wait->second.is_told || now_ms - wait->second.since_ms >= kWaitIsLongAfterMs)});
    }
    if (const std::optional<int64_t> since_ms =
            member_.config.protections().WaitsForReviewSince(name_space)) {
      all.push_back(
          {NewTrouble("draft-waiting", name, absl::StrCat("A draft of ", name, " waits for a review.")),
           now_ms - *since_ms >= kWaitIsLongAfterMs});
    }
  }
  std::ranges::stable_sort(all, {}, [](const Found& each) { return std::string_view(each.trouble.kind()); });
  return all;
}

bool Troubles::MayRead(const Caller& caller, const v1::Trouble& trouble) const {
  return member_.kernel.Allows(
      caller, trouble.service().empty()
                  ? storage::Need::Config(internal::CONFIG_READ, trouble.name())
                  : storage::Need::Service(internal::SERVICE_READ, trouble.namespace_(), trouble.service()));
}

v1::ListTroublesResponse Troubles::List(const Caller& caller) const {
  v1::ListTroublesResponse response;
  std::map<std::string, size_t> counts;
  for (Found& found : All()) {
    if (!found.has_lasted || !MayRead(caller, found.trouble)) continue;
    if (++counts[found.trouble.kind()] > kMostNamed) {
      response.set_more(true);
    } else {
      *response.add_troubles() = std::move(found.trouble);
    }
  }
  return response;
}

void Troubles::AddFindings(const Caller& caller, v1::DiagnoseResponse* out) const {
  constexpr size_t kMostFindings = 10;  // of each kind
  std::map<std::string, size_t> counts;
  const v1::ListTroublesResponse list = List(caller);
  for (const v1::Trouble& trouble : list.troubles()) {
    if (++counts[trouble.kind()] > kMostFindings) continue;
    v1::Finding& finding = *out->add_findings();
    finding.set_severity(trouble.service().empty() ? v1::Finding::NOTE : v1::Finding::WARNING);
    finding.set_check(trouble.kind());
    finding.set_text(trouble.text());
    finding.set_next_step(
        !trouble.service().empty()
            ? "cairn service history shows why, and cairn events troubles lists all such services"
        : trouble.kind() == "draft-waiting" ? "a second person finds it with cairn config draft waiting"
                                            : "see cairn config rollout status " + trouble.name());
  }
}

void Troubles::AddMetrics(const Caller& caller, MetricFamilies* out) const {
  const auto add = [out](const std::string& kind, const std::string& name, size_t count) {
    out->Gauge("cairn_troubles",
               "Services, rollouts and drafts that need a person. The series without a name counts those "
               "beyond 100 of a kind, and those that the caller may not read.",
               count, {{"kind", kind}, {"name", name}});
  };
  // The gate lets everybody read metrics, also at a port that gives nobody the rights of role `anonymous`. A
  // new member may not have replayed the entry that switched logins on.
  const bool may_get_names =
      !member_.kernel.IsNew() && (!caller.user().empty() || !member_.kernel.rights().table().enabled());
  const std::vector<Found> all = All();
  for (const char* kind : kTroubleKinds) {
    size_t named = 0, unnamed = 0;
    for (const Found& found : all) {
      if (found.trouble.kind() != kind) continue;
      if (may_get_names && named < kMostNamed && MayRead(caller, found.trouble)) {
        ++named;
        add(kind, found.trouble.name(), 1);
      } else {
        ++unnamed;
      }
    }
    add(kind, "", unnamed);
  }
}

}  // namespace cairn::server
