#include "server/services/history/event_words.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/instance/calls.h"
#include "common/instance/conventions.h"
#include "common/instance/ports.h"
#include "common/message_text.h"
#include "common/utf8.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

using Event = v1::ServiceEvent;
using AuthorKind = storage::ChangeAuthor::Kind;

constexpr size_t kEventTextBytes = 256;
constexpr char kNoHeartbeat[] = "no heartbeat for ";
constexpr char kHoldHasEnded[] = "its hold has ended";

// Notes come from users and from checked servers, and a user's name can be any bytes.
std::string EventText(std::string_view bytes) {
  std::string text = MessageText(bytes);
  if (text.size() <= kEventTextBytes) return text;
  return std::string(CutText(text, kEventTextBytes - 3)) + "...";
}

std::string WithNote(const std::string& cause, const std::string& note) {
  return note.empty() ? cause : absl::StrCat(cause, ": ", note);
}

// Below Level::kSafeChoices, a command has no reason, and only the mirror registers and removes as a member.
bool IsOfZooKeeper(const storage::ChangeAuthor& author) {
  return author.kind == AuthorKind::kMember &&
         (author.reason != internal::CommandSource::NONE || author.time_ms == 0);
}

std::string CauseOfRegistration(const CatalogInstance& added, const storage::ChangeAuthor& author) {
  if (added.whole().metadata().contains(meaning::kEurekaDirtyKey)) return "through Eureka's API";
  return IsOfZooKeeper(author) ? "by its node in ZooKeeper" : "";
}

std::string CauseOfReplacement(const v1::Instance& before, const v1::Instance& after) {
  if (before.address() != after.address() || meaning::MainPortOf(before) != meaning::MainPortOf(after))
    return "registered again, and was at " + meaning::AddressWithPort(before);
  if (before.state() != v1::INSTANCE_STATE_CRITICAL && after.state() == v1::INSTANCE_STATE_CRITICAL)
    return WithNote("registered again, as critical", after.note());
  if (before.version() != after.version()) return "registered again, with version " + after.version();
  return before.checks_size() == after.checks_size() ? "registered again"
                                                     : "registered again, with other checks";
}

std::string CauseOfRemoval(const CatalogInstance& removed, const storage::ChangeAuthor& author) {
  const v1::Instance& gone = removed.shown;
  if (author.reason == internal::CommandSource::SESSION_EXPIRED)
    return "its session in ZooKeeper has expired";
  if (author.reason == internal::CommandSource::SESSION_CLOSED)
    return "it has closed its session in ZooKeeper";
  if (IsOfZooKeeper(author)) return "its node in ZooKeeper is gone";
  if (author.kind == AuthorKind::kMember) return "the agent of its host does not list it";
  if (author.kind == AuthorKind::kClient) return "deregistered";
  // A hold delays the removal, and a drain hides the state.
  if (gone.expired() && (removed.put_off_s > 0 || gone.state() != v1::INSTANCE_STATE_CRITICAL))
    return absl::StrCat(gone.remove_after_s() + removed.put_off_s, " s after its TTL ran out");
  uint32_t after_s = gone.expired() ? gone.remove_after_s() : UINT32_MAX;
  std::string why = "its TTL ran out";
  for (int at = 0; at < std::min(gone.checks_size(), gone.check_status_size()); ++at) {
    const v1::Check& check = gone.checks(at);
    if (gone.check_status(at).state() != v1::INSTANCE_STATE_CRITICAL || check.remove_after_s() == 0 ||
        check.remove_after_s() >= after_s)
      continue;
    after_s = check.remove_after_s();
    why = absl::StrCat("check ", check.id(), " failed");
  }
  return after_s == UINT32_MAX ? "critical for too long"
                               : absl::StrCat("critical for ", after_s, " s after ", why);
}

// Returns "" if no heartbeat and no check has changed.
std::string CauseInHealth(const CatalogInstance& was, const CatalogInstance& is) {
  const v1::Instance& before = was.shown;
  const v1::Instance& after = is.shown;
  if (after.expired() && !before.expired()) return absl::StrCat(kNoHeartbeat, after.ttl_s(), " s");
  if (is.address_is_taken && !was.address_is_taken) return "a newer instance has taken its address and port";
  if (is.reported != was.reported) return WithNote("reported by the instance", after.note());
  if (before.expired() && !after.expired()) return kHeartbeatIsBack;
  for (int at = 0; at < std::min(before.check_status_size(), after.check_status_size()); ++at) {
    const v1::CheckStatus& check = after.check_status(at);
    if (check.state() == before.check_status(at).state()) continue;
    const auto reported = std::ranges::find(is.ttl_checks, check.id(), &CatalogTtlCheck::id);
    if (reported != is.ttl_checks.end() && reported->lease == 0)
      return absl::StrCat("check ", check.id(), " has had no heartbeat for ", after.checks(at).ttl().ttl_s(),
                          " s");
    return WithNote(absl::StrCat("check ", check.id(),
                                 check.state() == v1::INSTANCE_STATE_PASSING   ? " passes"
                                 : check.state() == v1::INSTANCE_STATE_WARNING ? " warns"
                                                                               : " fails"),
                    check.note());
  }
  return "";
}

std::string CauseOfState(const CatalogInstance& was, const CatalogInstance& is) {
  const v1::Instance& before = was.shown;
  const v1::Instance& after = is.shown;
  // Only a change of its host gives it a new revision without a new record.
  if (was.whole().mod_revision() == is.whole().mod_revision() &&
      before.mod_revision() != after.mod_revision()) {
    if (after.state() != is.whole().state()) return after.note();
    if (after.set_state() != is.whole().set_state()) return "its host is in maintenance";
    return before.set_state() != after.set_state() ? "the maintenance of its host has ended"
                                                   : "its host passes again";
  }
  if (after.draining() != before.draining() || (after.draining() && after.note() != before.note()))
    return !after.draining() ? WithNote("the drain has ended", after.decisions().empty() ? after.note() : "")
           : after.note().empty() ? "drained"
                                  : after.note();
  if (after.set_state() != before.set_state() ||
      (after.set_state() != v1::INSTANCE_STATE_UNSPECIFIED && after.note() != before.note()))
    return after.set_state() == v1::INSTANCE_STATE_UNSPECIFIED ? "the state that was set by hand is cleared"
                                                               : WithNote("set by hand", is.whole().note());
  if (std::string cause = CauseInHealth(was, is); !cause.empty()) return cause;
  if (before.held()) return kHoldHasEnded;
  if (after.ttl_s() == 0) return "a check has changed";
  // The store shows the changes of a flapping TTL late.
  return after.expired() ? "its TTL flaps, and has run out" : "its TTL flaps, and its heartbeats are back";
}

bool HasSameMetadata(const v1::Instance& before, const v1::Instance& after) {
  return before.metadata_size() == after.metadata_size() &&
         std::ranges::all_of(after.metadata(), [&](const auto& pair) {
           const auto found = before.metadata().find(pair.first);
           return found != before.metadata().end() && found->second == pair.second;
         });
}

// "weight 5, was 1; no rack, was 12; zone=b, was none"
std::string CauseOfEdit(const v1::Instance& before, const v1::Instance& after) {
  std::vector<std::string> parts;
  for (const auto& [key, value] : after.metadata()) {
    const auto old = before.metadata().find(key);
    const bool is_new = old == before.metadata().end();
    if (is_new || old->second != value)
      parts.push_back(absl::StrCat(key, "=", value, ", was ", is_new ? "none" : old->second));
  }
  for (const auto& [key, value] : before.metadata()) {
    if (!after.metadata().contains(key)) parts.push_back(absl::StrCat("no ", key, ", was ", value));
  }
  std::ranges::sort(parts);
  if (meaning::WeightOf(after) != meaning::WeightOf(before))
    parts.insert(parts.begin(),
                 absl::StrCat("weight ", meaning::WeightOf(after), ", was ", meaning::WeightOf(before)));
  return absl::StrJoin(parts, "; ");
}

struct KindAndCause {
  Event::Kind kind = Event::KIND_UNSPECIFIED;
  std::string cause = {};
};

KindAndCause Classify(const InstanceChanged& change, const storage::ChangeAuthor& author) {
  if (change.before == nullptr) return {Event::KIND_REGISTERED, CauseOfRegistration(*change.after, author)};
  const v1::Instance& before = change.before->shown;
  if (change.after == nullptr) return {Event::KIND_REMOVED, CauseOfRemoval(*change.before, author)};
  const v1::Instance& after = change.after->shown;
  if (before.generation() != after.generation())
    return {Event::KIND_REPLACED, CauseOfReplacement(before, after)};
  if (after.held() && !before.held()) {
    const std::string own = CauseInHealth(*change.before, *change.after);
    return {Event::KIND_HELD, absl::StrCat(own.empty() ? "it has failed" : own,
                                           "; it stays listed, because too few others are healthy")};
  }
  if (before.state() != after.state() || before.held() != after.held() ||
      before.set_state() != after.set_state() || before.expired() != after.expired() ||
      (IsTakenOutByHand(after) && before.note() != after.note()) ||
      change.before->address_is_taken != change.after->address_is_taken)
    return {Event::KIND_CHANGED, CauseOfState(*change.before, *change.after)};
  if (meaning::WeightOf(after) != meaning::WeightOf(before) || !HasSameMetadata(before, after))
    return {Event::KIND_EDITED, CauseOfEdit(before, after)};
  return {};
}

}  // namespace

bool TellsOfExpiry(std::string_view cause) { return cause.starts_with(kNoHeartbeat); }

Event EventAbout(const v1::Instance& instance, Event::Kind kind) {
  Event event;
  event.set_kind(kind);
  event.set_id(instance.id());
  event.set_address(instance.address());
  event.set_port(meaning::MainPortOf(instance));
  event.set_state(instance.state());
  event.set_previous_state(instance.state());
  return event;
}

std::optional<Event> EventOfChange(const InstanceChanged& change, const storage::ChangeAuthor& author) {
  const auto [kind, cause] = Classify(change, author);
  if (kind == Event::KIND_UNSPECIFIED) return std::nullopt;
  Event event = EventAbout((change.after != nullptr ? change.after : change.before)->shown, kind);
  if (change.after == nullptr) event.clear_state();
  event.set_previous_state(change.before == nullptr ? v1::INSTANCE_STATE_UNSPECIFIED
                                                    : change.before->shown.state());
  event.set_cause(EventText(cause));
  // One instance's command can begin or end the holds of its siblings, which that user has not asked for.
  const bool is_side_effect =
      kind == Event::KIND_HELD || (cause == kHoldHasEnded && event.state() != v1::INSTANCE_STATE_DRAINING);
  if (is_side_effect) return event;
  event.set_user(EventText(author.user));
  if (!author.address.empty()) event.set_caller_address(author.address);
  return event;
}

bool IsTakenOutByHand(const v1::Instance& instance) {
  return instance.draining() || instance.set_state() != v1::INSTANCE_STATE_UNSPECIFIED;
}

bool IsOutOnPurpose(const v1::Instance& instance) {
  const auto status = instance.metadata().find(meaning::kEurekaStatusKey);
  return IsTakenOutByHand(instance) ||
         (status != instance.metadata().end() && status->second == "OUT_OF_SERVICE");
}

bool IsFailure(const InstanceChanged& change, const storage::ChangeAuthor& author) {
  if (change.before == nullptr || !IsListedOnMerit(*change.before)) return false;
  if (change.after == nullptr)
    return author.kind == AuthorKind::kExpiry || author.reason == internal::CommandSource::SESSION_EXPIRED;
  const v1::Instance& after = change.after->shown;
  return !IsOutOnPurpose(after) && (after.held() || after.state() == v1::INSTANCE_STATE_CRITICAL);
}

}  // namespace cairn::server
