#include "client/cli/events/commands.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/time_range.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "proto/cairn/v1/events.grpc.pb.h"

namespace cairn::client {
namespace {

constexpr uint32_t kEventsInAnswer = 1000;

struct EventsArguments {
  std::vector<std::string> kinds, prefixes;
  std::string search;
  TimeRangeArguments times;
  uint32_t limit = 100;
  bool follows = false;
};

struct TrialArguments {
  std::string receiver;
};

template <typename Request, typename Response>
absl::StatusOr<Response> CallEvents(Session& session, CallKind kind,
                                    grpc::Status (v1::Events::Stub::*method)(grpc::ClientContext*,
                                                                             const Request&, Response*),
                                    const Request& request) {
  Response response;
  absl::Status status =
      session.client().Run(kind, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        response.Clear();
        return (*v1::Events::NewStub(endpoint.channel()).*method)(&context, request, &response);
      });
  if (!status.ok()) return status;
  return response;
}

Json JournalEventToJson(const v1::Event& event) {
  Json json = {
      {"id", event.id()}, {"time_ms", event.time_ms()}, {"type", event.type()}, {"text", event.text()}};
  const auto add = [&json](const char* name, const auto& value) {
    if (value != std::decay_t<decltype(value)>()) json[name] = value;
  };
  add("name", event.name());
  add("item", event.item());
  add("cause", event.cause());
  add("user", event.user());
  add("caller_address", event.caller_address());
  add("automatic", event.automatic());
  add("is_failure", event.is_failure());
  add("revision", event.revision());
  add("release", event.release());
  add("restored_release", event.restored_release());
  add("step", event.step());
  add("steps", event.steps());
  add("count", event.count());
  add("member", event.audit().member());
  return json;
}

// The lines of a follower must keep their form, so no column adapts to its content.
void PrintJournalEvent(Session& session, const v1::Event& event) {
  if (session.json()) return session.PrintJson(JournalEventToJson(event));
  std::string type = Printable(event.type());
  type.resize(std::max<size_t>(type.size(), 19), ' ');
  session.out() << absl::FormatTime("%Y-%m-%d %H:%M:%S", absl::FromUnixMillis(event.time_ms()),
                                    absl::UTCTimeZone())
                << "  " << type << "  " << Printable(event.text()) << '\n';
}

// The cursor means the same at every member, so a change of members neither drops nor repeats an event.
int FollowEvents(Session& session, v1::ListEventsRequest request, const std::string& cursor) {
  request.clear_before();
  request.set_after(cursor);
  request.set_limit(kEventsInAnswer);
  request.set_wait_s(static_cast<uint32_t>(
      std::clamp<int64_t>(absl::ToInt64Seconds(session.client().options().timeout / 4), 1, 30)));
  for (bool is_cut_off = false; session.out().flush();) {
    const auto answer = CallEvents(session, CallKind::kRead, &v1::Events::Stub::ListEvents, request);
    if (answer.ok()) {
      for (const v1::Event& event : answer->events()) PrintJournalEvent(session, event);
      request.set_after(answer->newer());
    } else if (absl::IsUnavailable(answer.status()) || absl::IsDeadlineExceeded(answer.status()) ||
               absl::IsResourceExhausted(answer.status())) {
      if (!is_cut_off) session.Note(absl::StrCat("waiting for a member: ", answer.status().message()));
      absl::SleepFor(absl::Seconds(1));
    } else {
      return session.Fail(answer.status());
    }
    is_cut_off = !answer.ok();
  }
  return kExitFailed;
}

int ShowEvents(Session& session, const EventsArguments& arguments) {
  const absl::StatusOr<TimeRangeArguments::Range> times = arguments.times.Parse();
  if (!times.ok()) return session.FailUsage(times.status());
  v1::ListEventsRequest request;
  request.mutable_kinds()->Assign(arguments.kinds.begin(), arguments.kinds.end());
  request.mutable_prefixes()->Assign(arguments.prefixes.begin(), arguments.prefixes.end());
  request.set_search(arguments.search);
  request.set_since_ms(times->since_ms);
  request.set_until_ms(times->until_ms);

  std::vector<v1::ListEventsResponse> pages;  // the newest first
  size_t count = 0;
  do {
    request.set_limit(std::min(arguments.limit - static_cast<uint32_t>(count), kEventsInAnswer));
    absl::StatusOr<v1::ListEventsResponse> page =
        CallEvents(session, CallKind::kRead, &v1::Events::Stub::ListEvents, request);
    if (!page.ok())
      return absl::IsInvalidArgument(page.status()) ? session.FailUsage(page.status())
                                                    : session.Fail(page.status());
    count += static_cast<size_t>(page->events_size());
    request.set_before(page->older());
    pages.push_back(*std::move(page));
  } while (count < arguments.limit && !request.before().empty());

  for (auto page = pages.rbegin(); page != pages.rend(); ++page) {
    for (const v1::Event& event : page->events()) PrintJournalEvent(session, event);
  }
  if (arguments.follows) return FollowEvents(session, request, pages.front().newer());
  if (!session.json()) session.Note(count == 0 ? "no event matches that you may read" : "times are in UTC");
  if (!session.json() && !request.before().empty())
    session.Note("there are older events: raise --limit, or use --until");
  return count == 0 ? kExitNo : kExitOk;
}

int ShowTroubles(Session& session) {
  const auto answer =
      CallEvents(session, CallKind::kRead, &v1::Events::Stub::ListTroubles, v1::ListTroublesRequest());
  if (!answer.ok()) return session.Fail(answer.status());
  Json troubles = Json::array();
  Table table({"KIND", "NAME", "TROUBLE"});
  for (const v1::Trouble& each : answer->troubles()) {
    troubles.push_back({{"kind", each.kind()}, {"name", each.name()}, {"text", each.text()}});
    table.Add({Printable(each.kind()), Printable(each.name()), Printable(each.text())});
  }
  if (session.json()) {
    session.PrintJson({{"troubles", std::move(troubles)}, {"more", answer->more()}});
  } else if (table.empty()) {
    session.out() << "nothing that you may read needs a person\n";
  } else {
    table.Print(session.out());
    if (answer->more()) session.Note("the list ends after 100 of a kind");
  }
  return table.empty() ? kExitOk : kExitNo;
}

int SendTrial(Session& session, const TrialArguments& arguments) {
  v1::TryReceiverRequest request;
  request.set_receiver(arguments.receiver);
  const auto answer = CallEvents(session, CallKind::kWrite, &v1::Events::Stub::TryReceiver, request);
  if (!answer.ok()) return session.Fail(answer.status());
  if (session.json()) {
    session.PrintJson({{"member", answer->member()}, {"event", JournalEventToJson(answer->event())}});
  } else {
    session.out() << Printable(arguments.receiver) << " has accepted a trial event from member "
                  << Printable(answer->member()) << '\n';
  }
  return kExitOk;
}

}  // namespace

void AddEventCommands(CLI::App& app, Action* action) {
  const auto arguments = std::make_shared<EventsArguments>();
  CLI::App* events =
      app.add_subcommand("events", "Search and follow what has happened, with its cause and its author");
  events->footer(
      "Times are in UTC. Ends with 3 when no event matches.\n\n"
      "Examples:\n"
      "  cairn events --since 12h\n"
      "  cairn events --kind release --kind rollout --prefix shop/prod/ --follow\n"
      "  cairn events 10.0.0.7");
  events->add_option("text", arguments->search, "Only events whose sentence has this text");
  events
      ->add_option("--kind", arguments->kinds,
                   "Only instance, service, release, rollout, draft, emergency, expiry, audit, or a type "
                   "like rollout.aborted")
      ->allow_extra_args(false)
      ->delimiter(',');
  events
      ->add_option("--prefix", arguments->prefixes,
                   "Only names that begin so, like default/pricing or shop/prod/")
      ->allow_extra_args(false);
  arguments->times.AddTo(*events);
  events->add_option("--limit", arguments->limit, "Only so many of the newest events")
      ->check(CLI::Range(1U, 100'000U))
      ->capture_default_str();
  events->add_flag("-f,--follow", arguments->follows, "Go on, and print new events as they come")
      ->excludes("--until");
  events->require_subcommand(0, 1);
  events->callback([events, action, arguments] {
    if (events->get_subcommands().empty())
      *action = [arguments](Session& session) { return ShowEvents(session, *arguments); };
  });

  CLI::App* troubles =
      events->add_subcommand("troubles", "List the services, rollouts and drafts that need a person");
  troubles->footer("Ends with 3 if there is one.\n\nExample:\n  cairn events troubles");
  troubles->callback([action] { *action = ShowTroubles; });

  const auto trial = std::make_shared<TrialArguments>();
  CLI::App* command = events->add_subcommand("try", "Make a member post a trial event to a receiver");
  command->footer("Example:\n  cairn events try shop-chat");
  command->add_option("receiver", trial->receiver, "Its name in the members' --receivers-file")->required();
  Runs(command, action, trial, SendTrial);
}

}  // namespace cairn::client
