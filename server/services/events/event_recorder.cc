#include "server/services/events/event_recorder.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/instance/conventions.h"
#include "common/message_text.h"
#include "common/utf8.h"
#include "server/services/history/event_words.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kRecorderTick = absl::Seconds(1);
constexpr int kTicksBetweenSums = 10;
// In one revision, the notes follow the changes of instances.
constexpr uint32_t kOrdinalOfFirstNote = 1U << 31;
constexpr size_t kMostNoteBytes = 1024;

const storage::ChangeAuthor& AuthorOrNobody(const storage::ChangeAuthor* author) {
  static const storage::ChangeAuthor& nobody = *new storage::ChangeAuthor;
  return author == nullptr ? nobody : *author;
}

v1::Event EventOfNote(const storage::ChangeNote& note, storage::Revision revision,
                      const storage::ChangeAuthor& author) {
  v1::Event event;
  event.set_type(note.type);
  event.set_item(MessageText(note.item));
  event.set_cause(RepairedText(note.cause, kMostNoteBytes));
  event.set_revision(revision.value());
  event.set_release(note.release);
  event.set_restored_release(note.restored_release);
  event.set_step(note.step);
  event.set_steps(note.steps);
  event.set_count(note.count);
  const bool is_expiry = event.type().starts_with("expiry.");
  event.set_user(RepairedText(note.user.empty() && !is_expiry ? author.user : note.user, kMostNoteBytes));
  event.set_automatic(is_expiry || author.kind != storage::ChangeAuthor::Kind::kClient);
  if (is_expiry) {
    event.set_key(note.name.substr(0, kMostNoteBytes));
  } else {
    event.set_name(note.name);
    event.set_caller_address(author.address);
  }
  return event;
}

}  // namespace

EventRecorder::EventRecorder(const Dependencies& member) : member_(member) {
  member_.registry.SetChangeListener(std::bind_front(&EventRecorder::OnInstanceChanged, this));
  member_.kernel.AddSystemListener(MemberKernel::own(), this);
  tick_ = member_.kernel.loop().After(kRecorderTick, [this] { Tick(); });
}

EventRecorder::~EventRecorder() {
  member_.registry.SetChangeListener(nullptr);
  member_.kernel.RemoveSystemListener(this);
}

bool EventRecorder::IsWanted(JournalPosition position, const storage::ChangeAuthor& author) const {
  return position > member_.journal.marks().Of(member_.journal.cluster_id()) &&
         (author.time_ms != 0 || (member_.kernel.leader() && !member_.kernel.IsCatchingUp()));
}

void EventRecorder::OnInstanceChanged(const CatalogService& service, const InstanceChanged& change,
                                      storage::Revision revision, const storage::ChangeAuthor* author) {
  const storage::ChangeAuthor& by = AuthorOrNobody(author);
  const bool is_further = last_instance_change_.revision == revision.value();
  last_instance_change_ = {revision.value(), is_further ? last_instance_change_.ordinal + 1 : 0};
  std::optional<v1::ServiceEvent> found =
      IsWanted(last_instance_change_, by) ? EventOfChange(change, by) : std::nullopt;
  if (!found.has_value()) return;
  v1::Event& event = derived_.emplace_back(Derived{last_instance_change_, by.time_ms, {}}).event;
  event.set_automatic(by.kind == storage::ChangeAuthor::Kind::kExpiry ||
                      (by.kind == storage::ChangeAuthor::Kind::kMember && by.address.empty()));
  event.set_is_failure(IsFailure(change, by));
  event.set_is_surely_unplanned(event.is_failure() &&
                                change.before->whole().metadata().contains(meaning::kEurekaDirtyKey));
  event.set_is_taken_out(change.after != nullptr && IsOutOnPurpose(change.after->shown));
  v1::ServiceEvent& of_service = *event.mutable_service() = *std::move(found);
  of_service.set_namespace_(service.name.name_space);
  of_service.set_service(service.name.service);
  of_service.set_revision(revision.value());
  of_service.set_healthy(HealthyOnMerit(service));
  of_service.set_instances(static_cast<uint32_t>(service.instances.size()));
  if (of_service.kind() == v1::ServiceEvent::KIND_REPLACED &&
      member_.registry.conflicts().OfGeneration(change.after->shown.generation()) != nullptr)
    of_service.set_cause("two programs use this id, and replace each other");
}

void EventRecorder::OnApplied(std::span<const storage::RevisionEvents> revisions) {
  for (const storage::RevisionEvents& revision : revisions) {
    JournalPosition position{revision.revision.value(), kOrdinalOfFirstNote};
    for (const storage::ChangeNote& note : revision.notes) {
      const storage::ChangeAuthor& by = AuthorOrNobody(revision.author.get());
      if (IsWanted(position, by))
        derived_.push_back({position, by.time_ms, EventOfNote(note, revision.revision, by)});
      ++position.ordinal;
    }
  }
  if (!derived_.empty()) Flush();
}

void EventRecorder::OnStateLeaving() {
  member_.journal.BeginGap();
  exchange_.TickSoon();
}

bool EventRecorder::Flush() {
  if (!member_.registry.ready() || !member_.config.ready()) return false;
  if (!std::ranges::is_sorted(derived_, {}, &Derived::position))
    std::ranges::sort(derived_, {}, &Derived::position);
  for (Derived& derived : std::exchange(derived_, {})) Record(std::move(derived));
  return true;
}

void EventRecorder::Record(Derived derived) {
  v1::Event& event = derived.event;
  const int64_t time_ms = derived.time_ms != 0 ? derived.time_ms : member_.journal.NowMs();
  const absl::Duration now = member_.kernel.loop().Now();
  // A member that catches up would date old events to the present in its log.
  const bool logs = !member_.kernel.IsCatchingUp() && member_.kernel.leader();
  JournalRecord::Lane lane = JournalRecord::CHANGES;
  if (event.has_service()) {
    lane = JournalRecord::INSTANCES;
    const ServiceName name{event.service().namespace_(), event.service().service()};
    if (logs) departures_.Write(name, event.service(), now);
    if (!floods_.AdmitsInstanceEvent(name, event.service().instances(), time_ms))
      return member_.on_left_out(event, time_ms);
  } else if (event.type().starts_with("expiry.")) {
    lane = JournalRecord::EXPIRIES;
    if (logs && expiry_lines_.Allow(now)) {
      member_.log.Info("a lease or a session has expired", {{"type", event.type()},
                                                            {"id", event.item()},
                                                            {"held", event.count()},
                                                            {"cause", event.cause()},
                                                            {"suppressed", expiry_lines_.TakeSuppressed()}});
    }
    if (!floods_.AdmitsExpiry(time_ms)) return;
  } else if (event.type() == "draft.waiting" && !member_.config.protections().DemandsReview(event.name())) {
    event.set_type("draft.edited");
  }
  member_.journal.AddApplied(lane, derived.position, derived.time_ms, event);
}

void EventRecorder::Tick() {
  tick_ = member_.kernel.loop().After(kRecorderTick, [this] { Tick(); });
  departures_.Tick(member_.kernel.loop().Now());
  if (++ticks_ < kTicksBetweenSums || !member_.kernel.leader()) return;
  ticks_ = 0;
  const Floods::Sums sums = floods_.TakeSums();
  if (member_.kernel.leader() != member_.kernel.self()) return;
  v1::Event sum;
  sum.set_automatic(true);
  for (const auto& [name, count] : sums.of_services) {
    const CatalogService* service = member_.registry.catalog().Find(name.name_space, name.service);
    v1::ServiceEvent& flood = *sum.mutable_service();
    flood.set_kind(v1::ServiceEvent::KIND_FLOOD);
    flood.set_namespace_(name.name_space);
    flood.set_service(name.service);
    flood.set_revision(member_.registry.catalog().revision().value());
    flood.set_cause(absl::StrCat(count, " further events are not recorded"));
    flood.set_healthy(service == nullptr ? 0 : HealthyOnMerit(*service));
    flood.set_instances(service == nullptr ? 0 : static_cast<uint32_t>(service->instances.size()));
    sum.set_count(count);
    member_.journal.AddOwn(JournalRecord::INSTANCES, sum);
  }
  if (sums.expiries == 0) return;
  sum.clear_service();
  sum.set_type("expiry.flood");
  sum.set_count(sums.expiries);
  member_.journal.AddOwn(JournalRecord::EXPIRIES, sum);
}

}  // namespace cairn::server
