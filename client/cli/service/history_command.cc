// `cairn service history`, and the other answers to "why is my instance not listed?".
#include "client/cli/service/history_command.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/service/service_arguments.h"
#include "client/cli/time_range.h"
#include "client/registry_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/service_text.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/instance/ports.h"

namespace cairn::client {
namespace {

using Event = v1::ServiceEvent;

constexpr int64_t kDayMs = 86'400'000;

struct ServiceHistoryArguments {
  ServiceArguments service;
  std::string id, address;
  TimeRangeArguments times;
  uint32_t limit = 200;
  bool stale = false;
};

// Leaves out the date of a time that is on the same day as `now_ms`.
std::string UtcText(int64_t ms, int64_t now_ms) {
  return absl::FormatTime(ms / kDayMs == now_ms / kDayMs ? "%H:%M:%S" : "%Y-%m-%d %H:%M:%S",
                          absl::FromUnixMillis(ms), absl::UTCTimeZone());
}

std::string MomentText(int64_t ms, int64_t now_ms) {
  const absl::Duration away = absl::Milliseconds(std::max(ms, now_ms) - std::min(ms, now_ms));
  const absl::Duration unit = away >= absl::Hours(24)  ? absl::Hours(1)
                              : away >= absl::Hours(1) ? absl::Minutes(1)
                                                       : absl::Seconds(1);
  const absl::Duration rounded = absl::Trunc(away, unit);
  const std::string span = rounded == absl::ZeroDuration() ? "0s" : absl::FormatDuration(rounded);
  return absl::StrCat(UtcText(ms, now_ms), " UTC, ", ms > now_ms ? "in " + span : span + " ago");
}

std::string KindName(const Event& event) {
  switch (event.kind()) {
    case Event::KIND_REGISTERED:
      return "registered";
    case Event::KIND_REPLACED:
      return "replaced";
    case Event::KIND_EDITED:
      return "edited";
    case Event::KIND_WAITS:
      return "waits";
    case Event::KIND_RELEASED:
      return "released";
    case Event::KIND_HELD:
      return "held";
    case Event::KIND_REMOVED:
      return "removed";
    case Event::KIND_FLOOD:
      return "flood";
    default:
      return "changed";
  }
}

std::string EventWord(const Event& event) {
  if (event.kind() == Event::KIND_CHANGED) return StateName(event.state());
  if (event.kind() == Event::KIND_RELEASED) return "wait ends";
  const bool names_state =
      event.kind() == Event::KIND_REGISTERED
          ? event.state() != v1::INSTANCE_STATE_PASSING
          : event.kind() == Event::KIND_REPLACED && event.state() != event.previous_state();
  return names_state ? absl::StrCat(KindName(event), ", ", StateName(event.state())) : KindName(event);
}

std::string CauseText(const Event& event) {
  const std::string cause =
      event.user().empty()
          ? event.cause()
          : absl::StrCat("by ", event.user(), event.cause().empty() ? "" : ": ", event.cause());
  return cause.empty() ? "-" : Printable(cause);
}

Json EventToJson(const Event& event) {
  Json json = {{"time_ms", event.time_ms()},
               {"revision", event.revision()},
               {"namespace", event.namespace_()},
               {"service", event.service()},
               {"id", event.id()},
               {"address", event.address()},
               {"port", event.port()},
               {"kind", KindName(event)},
               {"cause", event.cause()},
               {"user", event.user()},
               {"healthy", event.healthy()},
               {"instances", event.instances()}};
  if (event.has_caller_address()) json["caller_address"] = event.caller_address();
  if (event.state() != v1::INSTANCE_STATE_UNSPECIFIED) json["state"] = StateName(event.state());
  if (event.previous_state() != v1::INSTANCE_STATE_UNSPECIFIED)
    json["previous_state"] = StateName(event.previous_state());
  return json;
}

void PrintEvents(Session& session, const v1::ServiceHistoryResponse& history, bool names_services) {
  Table table = names_services
                    ? Table({"TIME", "NAMESPACE", "SERVICE", "INSTANCE", "ADDRESS", "EVENT", "CAUSE", "FROM"})
                    : Table({"TIME", "INSTANCE", "ADDRESS", "EVENT", "CAUSE", "FROM"});
  // One old event gives all rows a date, so that they stay aligned.
  const bool has_dates = UtcText(history.events(0).time_ms(), history.now_ms()).size() > 8;
  for (const Event& event : history.events()) {
    std::vector<std::string> row = {
        UtcText(event.time_ms(), has_dates ? 0 : event.time_ms()),
        event.id().empty() ? "-" : Printable(event.id()),
        event.id().empty() ? "-" : Printable(meaning::AddressWithPort(event.address(), event.port())),
        EventWord(event),
        CauseText(event),
        event.has_caller_address() ? Printable(event.caller_address()) : "-"};
    if (names_services)
      row.insert(row.begin() + 1, {Printable(event.namespace_()), Printable(event.service())});
    table.Add(std::move(row));
  }
  table.Print(session.out());
}

absl::StatusOr<v1::ServiceHistoryRequest> HistoryRequestOf(const ServiceHistoryArguments& arguments) {
  v1::ServiceHistoryRequest request;
  request.set_namespace_(arguments.service.name_space);
  request.set_all_namespaces(arguments.service.name_space.empty() && arguments.service.service.empty());
  request.set_service(arguments.service.service);
  request.set_id(arguments.id);
  if (!arguments.address.empty()) {
    v1::Instance wanted;
    if (absl::Status parsed = ParseAddress(arguments.address, &wanted); !parsed.ok()) return parsed;
    request.set_address(wanted.address());
    request.set_port(meaning::MainPortOf(wanted));
  }
  const absl::StatusOr<TimeRangeArguments::Range> times = arguments.times.Parse();
  if (!times.ok()) return times.status();
  request.set_since_ms(times->since_ms);
  request.set_until_ms(times->until_ms);
  request.set_limit(arguments.limit);
  request.mutable_read()->set_stale(arguments.stale);
  return request;
}

int ShowServiceHistory(Session& session, const ServiceHistoryArguments& arguments) {
  const absl::StatusOr<v1::ServiceHistoryRequest> request = HistoryRequestOf(arguments);
  if (!request.ok()) return session.FailUsage(request.status());
  const absl::StatusOr<v1::ServiceHistoryResponse> history =
      RegistryClient(session.client()).History(*request);
  if (!history.ok()) return session.Fail(history.status());
  if (session.json()) {
    Json events = Json::array();
    for (const Event& event : history->events()) events.push_back(EventToJson(event));
    session.PrintJson({{"header", ToJson(history->header())},
                       {"events", std::move(events)},
                       {"more", history->more()},
                       {"complete_since_ms", history->complete_since_ms()}});
    return history->events().empty() ? kExitNo : kExitOk;
  }
  if (!history->events().empty()) PrintEvents(session, *history, request->service().empty());
  session.Note(absl::StrCat(history->events().empty() ? "no event matches" : "times are in UTC",
                            "; the history reaches back to ",
                            MomentText(history->complete_since_ms(), history->now_ms())));
  if (history->more()) session.Note("there are older events: raise --limit, or use --until");
  if (history->events().empty() && !request->service().empty()) NoteNearServices(session, arguments.service);
  session.NoteAge(history->header().age_ms());
  return history->events().empty() ? kExitNo : kExitOk;
}

}  // namespace

void NoteNearServices(Session& session, const ServiceArguments& wanted) {
  constexpr size_t kMostNamed = 5;
  v1::ListServicesRequest request;
  request.set_all_namespaces(true);
  request.set_search(wanted.service);
  request.set_tag_limit(0);
  request.mutable_read()->set_stale(true);
  const absl::StatusOr<v1::ListServicesResponse> list =
      RegistryClient(session.client()).ListServices(request);
  if (!list.ok()) return;
  std::vector<std::string> near;
  for (const v1::ServiceSummary& each : list->services()) {
    if (!absl::EqualsIgnoreCase(each.service(), wanted.service)) continue;
    if (each.service() == wanted.service &&
        each.namespace_() == (wanted.name_space.empty() ? "default" : wanted.name_space))
      return;
    if (near.size() < kMostNamed)
      near.push_back(Printable(absl::StrCat(each.service(), " in namespace ", each.namespace_())));
  }
  if (!near.empty())
    session.Note(absl::StrCat("names are case-sensitive, and -n chooses the namespace. Did you mean ",
                              absl::StrJoin(near, ", or "), "?"));
}

void NoteLastEvent(Session& session, const ServiceArguments& service, const std::string& id) {
  v1::ServiceHistoryRequest request;
  request.set_namespace_(service.name_space);
  request.set_service(service.service);
  request.set_id(id);
  request.set_limit(1);
  request.mutable_read()->set_stale(true);
  const absl::StatusOr<v1::ServiceHistoryResponse> history =
      RegistryClient(session.client()).History(request);
  if (!history.ok() || history->events().empty() || history->events(0).kind() != Event::KIND_REMOVED) return;
  const Event& last = history->events(0);
  session.Note(absl::StrCat(Printable(last.id()), " was removed at ",
                            MomentText(last.time_ms(), history->now_ms()), ": ", CauseText(last),
                            last.has_caller_address() ? ", from " + Printable(last.caller_address()) : "",
                            ". See cairn service history"));
}

void PrintInstanceTimes(std::ostream& out, const v1::InspectInstanceResponse& found) {
  const auto line = [&](std::string name, int64_t ms, const std::string& before = "",
                        const std::string& after = "") {
    name.resize(14, ' ');
    if (ms != 0) out << name << before << MomentText(ms, found.now_ms()) << after << '\n';
  };
  line("registered", found.registered_ms(), "",
       found.first_registered_ms() == 0
           ? ""
           : "; first at " + MomentText(found.first_registered_ms(), found.now_ms()));
  line("state since", found.state_since_ms(), found.state_is_older() ? "before " : "");
  line("heartbeat", found.last_heartbeat_ms());
  if (!found.kept_by().empty())
    out << "kept by       " << Printable(absl::StrCat(found.kept_by(), ": ", found.kept_because())) << '\n';
  line("kept until", found.kept_until_ms(), "at most ");
  if (found.kept_by().empty()) line("removal", found.removal_ms());
}

Json InstanceTimesToJson(const v1::InspectInstanceResponse& found) {
  return {{"registered_ms", found.registered_ms()},
          {"first_registered_ms", found.first_registered_ms()},
          {"state_since_ms", found.state_since_ms()},
          {"state_is_older", found.state_is_older()},
          {"last_heartbeat_ms", found.last_heartbeat_ms()},
          {"kept_by", found.kept_by()},
          {"kept_because", found.kept_because()},
          {"kept_until_ms", found.kept_until_ms()},
          {"removal_ms", found.removal_ms()}};
}

void AddServiceHistory(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<ServiceHistoryArguments>();
  CLI::App* command = service.add_subcommand("history", "Show when and why instances came, changed and left");
  command->footer(
      "It also knows removed instances and services. Times are in UTC. Ends with 3 when no event matches.\n\n"
      "Examples:\n"
      "  cairn service history compute --since 12h\n"
      "  cairn service history compute --id c1\n"
      "  cairn service history --address 10.0.0.7 --since '2027-01-04 02:00' --until '2027-01-04 03:00'");
  command->add_option("service", arguments->service.service,
                      "Name of the service; all that you may read when left out");
  AddNamespace(*command, &arguments->service.name_space);
  command->get_option("--namespace")
      ->description("The namespace; when left out, 'default' with a service, and all without one");
  command->add_option("--id", arguments->id, "Only the instance with this id");
  command->add_option("--address", arguments->address, "Only instances at HOST, HOST:PORT or [IPV6]:PORT");
  arguments->times.AddTo(*command);
  command->add_option("--limit", arguments->limit, "Only so many of the newest events")
      ->check(CLI::Range(1U, 2000U))
      ->capture_default_str();
  command->add_flag("--stale", arguments->stale, "Answer from what the member has, also without a quorum");
  Runs(command, action, arguments, ShowServiceHistory);
}

}  // namespace cairn::client
