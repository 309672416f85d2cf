#include "server/services/events/event_text.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/instance/ports.h"
#include "common/message_text.h"
#include "common/shown_text.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

constexpr auto kEventTypes = std::to_array<EventType>({
    {"instance.registered", JournalRecord::INSTANCES, "$instance was registered"},
    {"instance.replaced", JournalRecord::INSTANCES, "$instance was replaced"},
    {"instance.changed", JournalRecord::INSTANCES, "$instance is $state"},
    {"instance.edited", JournalRecord::INSTANCES, "$instance was edited"},
    {"instance.waits", JournalRecord::INSTANCES, "$instance is silent, and its expiry waits"},
    {"instance.released", JournalRecord::INSTANCES, "$instance no longer waits for its expiry"},
    {"instance.held", JournalRecord::INSTANCES, "$instance has failed"},
    {"instance.removed", JournalRecord::INSTANCES, "$instance was removed"},
    {"instance.flood", JournalRecord::INSTANCES, "Service $name changes very often"},
    {"service.down", JournalRecord::CHANGES, "Service $name has no healthy instance, and has lost $count"},
    {"service.mostly-down", JournalRecord::CHANGES,
     "Service $name has lost most of its instances: $count failed, $healthy healthy"},
    {"service.recovered", JournalRecord::CHANGES, "Service $name has recovered: $healthy healthy"},
    {"service.retired", JournalRecord::CHANGES,
     "Service $name no longer counts as failing, with $healthy healthy"},
    {"release.published", JournalRecord::CHANGES, "Release $release of $name was published"},
    {"release.rolled-back", JournalRecord::CHANGES,
     "$name was rolled back to release $restored, as release $release"},
    {"release.guard-changed", JournalRecord::CHANGES, "The guard of $name was changed"},
    {"release.deleted", JournalRecord::CHANGES, "$name was deleted"},
    {"rollout.started", JournalRecord::CHANGES, "$rollout was started"},
    {"rollout.promoted", JournalRecord::CHANGES, "$rollout was promoted to step $step"},
    {"rollout.paused", JournalRecord::CHANGES, "$rollout was paused in step $step"},
    {"rollout.resumed", JournalRecord::CHANGES, "$rollout was resumed in step $step"},
    {"rollout.waiting", JournalRecord::CHANGES, "$rollout cannot advance from step $step"},
    {"rollout.completed", JournalRecord::CHANGES, "$rollout was completed"},
    {"rollout.aborted", JournalRecord::CHANGES, "$rollout was aborted in step $step"},
    {"draft.edited", JournalRecord::CHANGES, "Draft $item of $name was edited"},
    {"draft.waiting", JournalRecord::CHANGES, "Draft $item of $name waits for a review after an edit"},
    {"draft.rejected", JournalRecord::CHANGES, "Draft $item of $name was turned down"},
    {"draft.discarded", JournalRecord::CHANGES, "Draft $item of $name was discarded"},
    {"emergency.declared", JournalRecord::CHANGES, "A protection of $name was overridden in an emergency"},
    {"expiry.lease", JournalRecord::EXPIRIES, "$lease has expired with $keys"},
    {"expiry.consul-session", JournalRecord::EXPIRIES, "Consul session $item has ended, and has lost $keys"},
    {"expiry.zookeeper-session", JournalRecord::EXPIRIES, "ZooKeeper session $item has expired with $keys"},
    {"expiry.flood", JournalRecord::EXPIRIES, "$count further leases and sessions have expired"},
    {"audit.call", JournalRecord::AUDIT, "$call was called"},
    {"audit.refusal", JournalRecord::REFUSALS, "$call was tried"},
    {"audit.flood", JournalRecord::REFUSALS, "Member $item has refused $count further calls"},
    {"receiver.trial", JournalRecord::CHANGES, "This trial for receiver $item was sent"},
});

// "passing" for INSTANCE_STATE_PASSING.
std::string LastWordOf(const std::string& enum_name) {
  return absl::AsciiStrToLower(enum_name.substr(enum_name.rfind('_') + 1));
}

std::string InstanceInSentence(const v1::Event& event, Quote quote) {
  if (event.item().empty()) return "Part of " + quote(event.name());
  return absl::StrCat("Instance ", quote(event.item()), " of ", quote(event.name()), " at ",
                      quote(meaning::AddressWithPort(event.service().address(), event.service().port())));
}

std::string FieldInSentence(const v1::Event& event, std::string_view field, Quote quote) {
  if (field == "name") return quote(event.name());
  if (field == "item") return quote(event.item());
  if (field == "count") return absl::StrCat(event.count());
  if (field == "healthy") return absl::StrCat(event.service().healthy());
  if (field == "release") return absl::StrCat(event.release());
  if (field == "restored") return absl::StrCat(event.restored_release());
  if (field == "step") return absl::StrCat(event.step(), " of ", event.steps());
  if (field == "instance") return InstanceInSentence(event, quote);
  if (field == "state") return LastWordOf(v1::InstanceState_Name(event.service().state()));
  if (field == "rollout")
    return absl::StrCat("The rollout of release ", event.release(), " of ", quote(event.name()));
  if (field == "lease") return event.item().empty() ? "A TTL" : "Lease " + quote(event.item());
  if (field == "keys")
    return quote(event.name()) + (event.count() > 1 ? absl::StrCat(" and ", event.count() - 1, " more") : "");
  return event.audit().call().empty() ? "A command" : quote(event.audit().call());
}

std::string AuthorInSentence(const v1::Event& event, Quote quote) {
  std::string from = event.caller_address().empty() ? "" : " from " + quote(event.caller_address());
  if (event.user().empty()) return from;
  if (event.type().starts_with("expiry.")) return ", which belonged to " + quote(event.user());
  // The log names the guard or the clock as the author of a rollout's own move.
  if (event.automatic() && event.type().starts_with("rollout.")) return " by the cluster";
  return absl::StrCat(" by ", quote(event.user()), from);
}

}  // namespace

std::span<const EventType> EventTypes() { return kEventTypes; }

v1::Event EventOfRecord(const JournalRecord& record) {
  v1::Event event;
  event.ParseFromString(record.event());
  event.set_id(absl::StrCat(absl::Hex(record.id(), absl::kZeroPad16)));
  event.set_time_ms(record.time_ms());
  if (event.has_service()) {
    v1::ServiceEvent& service = *event.mutable_service();
    service.set_time_ms(record.time_ms());
    if (event.type().empty())
      event.set_type("instance." + LastWordOf(v1::ServiceEvent::Kind_Name(service.kind())));
    event.set_name(absl::StrCat(service.namespace_(), "/", service.service()));
    event.set_item(service.id());
    event.set_cause(service.cause());
    event.set_user(service.user());
    event.set_caller_address(service.caller_address());
    event.set_revision(service.revision());
  } else if (event.has_audit()) {
    const v1::AuditEvent& audit = event.audit();
    const bool is_ok = audit.result() == "ok";
    event.set_cause(absl::StrCat(audit.target(), is_ok || audit.target().empty() ? "" : ": ",
                                 is_ok ? "" : audit.result()));
    event.set_user(audit.user());
    event.set_caller_address(audit.address());
    event.set_revision(audit.revision());
  } else if (!event.key().empty()) {
    event.set_name(MessageText(event.key()));
  }
  return event;
}

std::string SentenceOf(const v1::Event& event, Quote quote) {
  const auto type = std::ranges::find(kEventTypes, event.type(), &EventType::name);
  // A member of a newer release may have recorded it.
  std::string_view rest = type == kEventTypes.end() ? "Something has happened to $name" : type->sentence;
  std::string sentence;
  for (size_t at = rest.find('$'); at != std::string_view::npos; at = rest.find('$')) {
    const size_t end = std::min(rest.find_first_of(" ,:", at), rest.size());
    sentence.append(rest.substr(0, at))
        .append(FieldInSentence(event, rest.substr(at + 1, end - at - 1), quote));
    rest.remove_prefix(end);
  }
  sentence.append(rest).append(AuthorInSentence(event, quote));
  return event.cause().empty() ? sentence + "." : absl::StrCat(sentence, ": ", quote(event.cause()));
}

std::string QuotePlainly(std::string_view text) { return MessageText(text); }

// A code span stops formats and Markdown's links. Slack still reads <!channel> in it, and others read @all
// and URLs, so these characters become ones that look alike.
std::string QuoteForChat(std::string_view text) {
  constexpr size_t kMostQuotedBytes = 500;  // Some chats take only 2,000 characters.
  std::string shown;
  const std::string line = MessageText(CutText(text, kMostQuotedBytes));
  for (std::string_view rest = line; !rest.empty();) {
    const std::string_view character = rest.substr(0, std::max<size_t>(Utf8Length(rest), 1));
    shown.append(NeedsEscape(character) ? "?" : character);
    rest.remove_prefix(character.size());
  }
  absl::StrReplaceAll({{"`", "'"}, {"<", "\u2039"}, {">", "\u203a"}, {"@", "\uff20"}, {"://", "\u2236//"}},
                      &shown);
  // Some chats take a backslash before the closing mark for an escape.
  return absl::StrCat("`", shown, text.size() > kMostQuotedBytes ? "..." : "",
                      shown.empty() || shown.ends_with('\\') ? " `" : "`");
}

}  // namespace cairn::server
