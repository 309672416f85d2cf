#include "server/services/history/service_history.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "proto/internal/service_history.pb.h"
#include "server/services/history/event_search.h"
#include "server/services/history/event_words.h"
#include "server/services/history/instance_timers.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kHistoryTick = absl::Milliseconds(500);
// A whole fleet can wait when the leader has the least time. Further waits are only counted.
constexpr int kWaitsPerTick = 100;
constexpr absl::Duration kWaitsAreSummedFor = absl::Seconds(5);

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

ServiceHistory::ServiceHistory(Dependencies member) : member_(member) {
  member_.journal.AddListener(std::bind_front(&ServiceHistory::OnRecorded, this));
  member_.expiries.SetWaitListener(std::bind_front(&ServiceHistory::OnWait, this));
  member_.registry.queries().SetHandler(QueryKind::kInstanceTimers,
                                        std::bind_front(&ServiceHistory::AnswerTimers, this));
  tick_ = member_.kernel.loop().After(kHistoryTick, [this] { Tick(); });
}

ServiceHistory::~ServiceHistory() {
  member_.expiries.SetWaitListener(nullptr);
  member_.registry.queries().SetHandler(QueryKind::kInstanceTimers, nullptr);
}

// --- Recording ---

void ServiceHistory::OnRecorded(const JournalRecord& record, const v1::Event& event) {
  if (record.lane() != JournalRecord::INSTANCES) return;
  v1::ServiceEvent timed = event.service();
  timed.set_time_ms(record.time_ms());
  store_.Add({timed.namespace_(), timed.service()}, timed);
}

void ServiceHistory::OnWait(const v1::Instance& instance, const std::optional<ExpiryVerdict>& verdict) {
  // The event of the hold follows at once.
  if (verdict.has_value() && verdict->reason == ExpiryReason::kHoldIsReady) return;
  const auto kind =
      verdict.has_value() && verdict->waits ? v1::ServiceEvent::KIND_WAITS : v1::ServiceEvent::KIND_RELEASED;
  const char* cause = verdict.has_value() ? TextOf(verdict->reason).sentence : kHeartbeatIsBack;
  if (++new_waits_ > kWaitsPerTick) {
    if (more_waits_.empty()) more_waits_due_ = member_.kernel.loop().Now() + kWaitsAreSummedFor;
    ++more_waits_[{ServiceNameOf(instance), kind, cause}];
    return;
  }
  v1::ServiceEvent event = EventAbout(instance, kind);
  event.set_cause(cause);
  AddWait(ServiceNameOf(instance), std::move(event));
}

void ServiceHistory::AddWait(const ServiceName& name, v1::ServiceEvent event) {
  event.set_namespace_(name.name_space);
  event.set_service(name.service);
  event.set_revision(member_.registry.catalog().revision().value());
  if (const CatalogService* service = member_.registry.catalog().Find(name.name_space, name.service)) {
    event.set_healthy(HealthyOnMerit(*service));
    event.set_instances(static_cast<uint32_t>(service->instances.size()));
  }
  v1::Event recorded;
  recorded.set_automatic(true);
  *recorded.mutable_service() = std::move(event);
  member_.journal.AddOwn(JournalRecord::INSTANCES, recorded);
}

void ServiceHistory::Tick() {
  tick_ = member_.kernel.loop().After(kHistoryTick, [this] { Tick(); });
  const absl::Duration now = member_.kernel.loop().Now();
  new_waits_ = 0;
  // The sums of a large fleet go out over several ticks.
  for (int left = 10 * kWaitsPerTick; left > 0 && now >= more_waits_due_ && !more_waits_.empty(); --left) {
    const auto sum = more_waits_.extract(more_waits_.begin());
    const auto& [name, kind, cause] = sum.key();
    v1::ServiceEvent event;
    event.set_kind(kind);
    event.set_cause(absl::StrCat(sum.mapped(), " more: ", cause));
    AddWait(name, std::move(event));
  }
}

// --- Reading ---

void ServiceHistory::Prepare(const Caller& caller, const ServiceName& name, const v1::ReadOptions& read,
                             Done<v1::RegistryHeader> done) {
  // The wait for a fresh catalog comes first, so that the rights are checked in the turn of the answer.
  auto check = [this, alive = lifetime_.token(), caller, name,
                done = std::move(done)](absl::StatusOr<v1::RegistryHeader> header) mutable {
    if (!alive) return done(TableFeed::Stopping());
    store_.SetBeginning(member_.journal.CompleteSinceMs(JournalRecord::INSTANCES));
    if (!header.ok() || name.service.empty()) return done(std::move(header));
    const absl::Status allowed = member_.kernel.Check(
        caller, storage::Need::Service(internal::SERVICE_READ, name.name_space, name.service));
    allowed.ok() ? done(std::move(header)) : done(allowed);
  };
  auto barrier = [this, caller, read, check = std::move(check)]() mutable {
    member_.registry.Barrier(caller, read, std::move(check));
  };
  // Without a leader, the journal's gap cannot end.
  member_.kernel.leader() || !read.stale() ? member_.journal.AfterGap(std::move(barrier)) : barrier();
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
            v1::ServiceHistoryResponse response = SearchEvents(
                store_, member_.registry.catalog(), member_.kernel.VisibleTo(caller, internal::SERVICE_READ),
                request, member_.journal.NowMs());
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
        response.set_now_ms(member_.journal.NowMs());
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
