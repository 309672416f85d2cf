#include "server/services/history/service_history.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "server/services/history/event_search.h"
#include "server/services/history/event_words.h"
#include "server/services/history/instance_timers.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kHistoryTick = absl::Milliseconds(500);
constexpr absl::Duration kFirstHistoryTick = absl::Milliseconds(20);  // while the member catches up
// A member that is further behind asks the others for the times of its events.
constexpr absl::Duration kLongestTimelyLag = absl::Seconds(2);
// A whole fleet can wait when the leader has the least time. Further waits are only counted.
constexpr int kWaitsPerTick = 100;
constexpr absl::Duration kWaitsAreSummedFor = absl::Seconds(5);

bool IsDeparture(const v1::ServiceEvent& event) {
  return event.kind() == v1::ServiceEvent::KIND_REMOVED || event.kind() == v1::ServiceEvent::KIND_HELD ||
         TellsOfExpiry(event.cause()) ||
         (event.kind() == v1::ServiceEvent::KIND_CHANGED && event.state() == v1::INSTANCE_STATE_CRITICAL &&
          event.previous_state() != event.state());
}

// `answer` is that of ServiceHistory::AnswerTimers().
void AddTimers(const absl::StatusOr<std::string>& answer, v1::InspectInstanceResponse* response) {
  internal::InstanceTimers timers;
  if (!answer.ok() || answer->empty() || !timers.ParseFromString(answer->substr(1))) {
    return response->set_problem(absl::StrCat(
        "only the leader knows heartbeats and waits, and ",
        answer.ok() ? "none leads at present" : "it did not answer: ", answer.status().message()));
  }
  const int64_t now_ms = response->now_ms();
  if (timers.has_silent_ms() && !response->instance().expired())
    response->set_last_heartbeat_ms(now_ms - timers.silent_ms());
  if (timers.has_kept_for_ms()) response->set_kept_until_ms(now_ms + timers.kept_for_ms());
  if (timers.has_removal_in_ms()) response->set_removal_ms(now_ms + timers.removal_in_ms());
  if (response->instance().held()) return;
  response->set_kept_by(timers.kept_by());
  response->set_kept_because(timers.kept_because());
}

}  // namespace

ServiceHistory::ServiceHistory(Dependencies member)
    : member_(std::move(member)), ticked_at_(member_.kernel.loop().Now()) {
  member_.registry.SetChangeListener(std::bind_front(&ServiceHistory::OnChange, this));
  member_.expiries.SetWaitListener(std::bind_front(&ServiceHistory::OnWait, this));
  member_.registry.queries().SetHandler(QueryKind::kInstanceTimers,
                                        std::bind_front(&ServiceHistory::AnswerTimers, this));
  tick_ = member_.kernel.loop().After(kFirstHistoryTick, [this] { Tick(); });
}

ServiceHistory::~ServiceHistory() {
  member_.registry.SetChangeListener(nullptr);
  member_.expiries.SetWaitListener(nullptr);
  member_.registry.queries().SetHandler(QueryKind::kInstanceTimers, nullptr);
}

// --- Recording ---

bool ServiceHistory::IsCurrent(int64_t revision) {
  if (current_since_rebuild_ != member_.registry.rebuilds()) {
    store_.SetBeginning(member_.wall_clock_ms());
    if (!member_.registry.ready() || !member_.kernel.leader() || member_.kernel.IsCatchingUp()) return false;
    current_since_rebuild_ = member_.registry.rebuilds();
    timely_until_ = revision;
    exchange_.BeginRecording(revision, member_.wall_clock_ms());
  }
  exchange_.NoteRecorded(revision);
  return true;
}

void ServiceHistory::OnChange(const CatalogService& service, const InstanceChanged& change,
                              storage::Revision revision, const storage::ChangeAuthor* author) {
  std::optional<v1::ServiceEvent> event =
      IsCurrent(revision.value() - 1) ? EventOfChange(change, author) : std::nullopt;
  if (!event.has_value()) return;
  event->set_time_ms(member_.wall_clock_ms());
  event->set_revision(revision.value());
  event->set_healthy(HealthyOnMerit(service));
  event->set_instances(static_cast<uint32_t>(service.instances.size()));
  if (event->kind() == v1::ServiceEvent::KIND_REPLACED &&
      member_.registry.conflicts().OfGeneration(change.after->shown.generation()) != nullptr)
    event->set_cause("two programs use this id, and replace each other");
  store_.Add(service.name, *event);
  if (IsDeparture(*event)) departures_.Write(service.name, *event, member_.kernel.loop().Now());
}

void ServiceHistory::OnWait(const v1::Instance& instance, const std::optional<ExpiryVerdict>& verdict) {
  // The event of the hold follows at once.
  if (verdict.has_value() && verdict->reason == ExpiryReason::kHoldIsReady) return;
  const auto kind =
      verdict.has_value() && verdict->waits ? v1::ServiceEvent::KIND_WAITS : v1::ServiceEvent::KIND_RELEASED;
  const char* cause = verdict.has_value() ? TextOf(verdict->reason).sentence : kHeartbeatIsBack;
  if (new_waits_.services_size() >= kWaitsPerTick) {
    if (more_waits_.empty()) more_waits_due_ = member_.kernel.loop().Now() + kWaitsAreSummedFor;
    ++more_waits_[{ServiceNameOf(instance), kind, cause}];
    return;
  }
  v1::ServiceEvent event = EventAbout(instance, kind);
  event.set_cause(cause);
  AddWait(ServiceNameOf(instance), std::move(event));
}

void ServiceHistory::AddWait(const ServiceName& name, v1::ServiceEvent event) {
  event.set_time_ms(member_.wall_clock_ms());
  event.set_revision(member_.registry.catalog().revision().value());
  if (const CatalogService* service = member_.registry.catalog().Find(name.name_space, name.service)) {
    event.set_healthy(HealthyOnMerit(*service));
    event.set_instances(static_cast<uint32_t>(service->instances.size()));
  }
  store_.Add(name, event);
  internal::HistoryPart::Service& shared = *new_waits_.add_services();
  shared.set_namespace_(name.name_space);
  shared.set_service(name.service);
  *shared.add_events() = std::move(event);
}

void ServiceHistory::Tick() {
  const absl::Duration now = member_.kernel.loop().Now();
  const int64_t revision = member_.registry.catalog().revision().value();
  const bool is_current = IsCurrent(revision);
  const bool is_starting = !is_current && member_.kernel.TimeWithoutLeader() < kLongestTimelyLag;
  tick_ = member_.kernel.loop().After(is_starting ? kFirstHistoryTick : kHistoryTick, [this] { Tick(); });
  departures_.Tick(now);
  // The sums of a large fleet go out over several ticks.
  for (int left = 10 * kWaitsPerTick; left > 0 && now >= more_waits_due_ && !more_waits_.empty(); --left) {
    const auto sum = more_waits_.extract(more_waits_.begin());
    const auto& [name, kind, cause] = sum.key();
    v1::ServiceEvent event;
    event.set_kind(kind);
    event.set_cause(absl::StrCat(sum.mapped(), " more: ", cause));
    AddWait(name, std::move(event));
  }
  if (new_waits_.services_size() > 0) exchange_.Share(std::exchange(new_waits_, {}));

  const bool was_paused = now - std::exchange(ticked_at_, now) > kHistoryTick + kLongestTimelyLag;
  if (!is_current) return;
  if (was_paused || member_.kernel.StateAgeBound() > kLongestTimelyLag) {
    has_lagged_ = true;
    return;
  }
  if (std::exchange(has_lagged_, false)) exchange_.NoteLag(timely_until_);
  timely_until_ = revision;
}

// --- Reading ---

void ServiceHistory::Prepare(const Caller& caller, const ServiceName& name, const v1::ReadOptions& read,
                             Done<v1::RegistryHeader> done) {
  // The wait for a fresh catalog comes first, so that the rights are checked in the turn of the answer.
  member_.registry.Barrier(
      caller, read,
      [this, alive = lifetime_.token(), caller, name,
       done = std::move(done)](absl::StatusOr<v1::RegistryHeader> header) mutable {
        if (!alive) return done(TableFeed::Stopping());
        if (!header.ok() || name.service.empty()) return done(std::move(header));
        const absl::Status allowed = member_.kernel.Check(
            caller, storage::Need::Service(internal::SERVICE_READ, name.name_space, name.service));
        allowed.ok() ? done(std::move(header)) : done(allowed);
      });
}

void ServiceHistory::History(const Caller& caller, v1::ServiceHistoryRequest request,
                             Done<v1::ServiceHistoryResponse> done) {
  if (const absl::Status status = CheckHistorySearch(request); !status.ok()) return done(status);
  // Refuse a named service that is hidden, because an empty history would look like a quiet one.
  const ServiceName named{std::string(NamespaceOrDefault(request.namespace_())),
                          request.all_namespaces() ? "" : request.service()};
  const v1::ReadOptions read = request.read();
  Prepare(caller, named, read,
          [this, caller, request = std::move(request),
           done = std::move(done)](absl::StatusOr<v1::RegistryHeader> header) mutable {
            if (!header.ok()) return done(header.status());
            IsCurrent(member_.registry.catalog().revision().value());
            v1::ServiceHistoryResponse response = SearchEvents(
                store_, member_.registry.catalog(), member_.kernel.VisibleTo(caller, internal::SERVICE_READ),
                request, member_.wall_clock_ms());
            *response.mutable_header() = *std::move(header);
            done(std::move(response));
          });
}

void ServiceHistory::Inspect(const Caller& caller, v1::InspectInstanceRequest request,
                             Done<v1::InspectInstanceResponse> done) {
  if (const absl::Status status = CheckInstance(request.instance()); !status.ok()) return done(status);
  const ServiceName name{std::string(NamespaceOrDefault(request.instance().namespace_())),
                         request.instance().service()};
  Prepare(
      caller, name, request.read(),
      [this, name, id = std::move(*request.mutable_instance()->mutable_id()),
       done = std::move(done)](absl::StatusOr<v1::RegistryHeader> header) mutable {
        if (!header.ok()) return done(header.status());
        const CatalogInstancePtr instance = member_.registry.FindInstance(name.name_space, name.service, id);
        if (instance == nullptr) {
          return done(
              absl::NotFoundError(absl::StrCat("service ", QuotedInMessage(name.service), " has no instance ",
                                               QuotedInMessage(id), ": its history may say why")));
        }
        v1::InspectInstanceResponse response;
        *response.mutable_header() = *std::move(header);
        *response.mutable_instance() = instance->shown;
        response.set_now_ms(member_.wall_clock_ms());
        AddPastTimes(store_, *instance, &response);
        if (instance->shown.held()) {
          response.set_kept_by("held");
          response.set_kept_because("too few instances of the service are healthy, so it is a last resort");
        }
        if (HeartbeatLeasesOf(*instance).empty() && !instance->shown.held()) return done(std::move(response));
        auto finish = [response = std::move(response),
                       done = std::move(done)](const absl::StatusOr<std::string>& timers) mutable {
          AddTimers(timers, &response);
          done(std::move(response));
        };
        const std::string question = KeyOfGeneration(instance->shown).SerializeAsString();
        const raft::NodeId leader = member_.kernel.leader();
        if (!leader || leader == member_.kernel.self()) return finish(AnswerTimers(question));
        member_.registry.queries().Ask(leader, QueryKind::kInstanceTimers, question,
                                       registry_limits::kMemberTimeLimit, std::move(finish));
      });
}

std::string ServiceHistory::AnswerTimers(std::string_view question) {
  internal::InstanceKey key;
  if (!member_.kernel.lessor()->leading() || !member_.registry.ready() ||
      !key.ParseFromArray(question.data(), static_cast<int>(question.size())))
    return "";
  const CatalogInstancePtr instance =
      member_.registry.FindInstance(key.namespace_(), key.service(), key.id());
  return "1" + (instance == nullptr
                    ? ""
                    : TimersOf(*instance, member_.kernel, member_.expiries).SerializeAsString());
}

}  // namespace cairn::server
