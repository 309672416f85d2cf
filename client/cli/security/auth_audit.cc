// `cairn auth audit`.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "client/cli/security/answers.h"
#include "client/cli/security/auth_client.h"
#include "client/cli/security/caller_list.h"
#include "client/cli/security/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "common/message_text.h"

namespace cairn::client {
namespace {

struct AuditArguments {
  int limit = 100;
};

Json AuditEventToJson(const v1::AuditEvent& event) {
  Json json = {{"unix_ms", event.unix_ms()},
               {"member", event.member()},
               {"index", event.index()},
               {"revision", event.revision()}};
  if (!event.user().empty()) json["user"] = event.user();
  if (!event.subject().empty()) json["subject"] = event.subject();
  if (!event.claimed_name().empty()) json["claimed_name"] = event.claimed_name();
  json.update({{"login", event.login()},
               {"address", event.address()},
               {"api", event.api()},
               {"call", event.call()},
               {"target", event.target()},
               {"result", event.result()}});
  return json;
}

std::string AuditCell(const std::string& text) { return text.empty() ? "-" : MessageText(text); }

int RunAuthAudit(Session& session, const AuditArguments& arguments) {
  const auto list = AuthClient(session.client()).ListAuditEvents(static_cast<uint32_t>(arguments.limit));
  if (!list.ok()) return session.Fail(list.status());
  Json events = Json::array();
  Table table({"TIME", "MEMBER", "USER", "LOGIN", "ADDRESS", "CALL", "TARGET", "RESULT"});
  // The limit of the request counts for each member.
  for (int i = 0; i < std::min(list->events_size(), arguments.limit); ++i) {
    const v1::AuditEvent& event = list->events(i);
    events.push_back(AuditEventToJson(event));
    table.Add({UtcTimeText(event.unix_ms() / 1000), AuditCell(event.member()), AuditCell(event.user()),
               AuditCell(event.subject().empty() ? event.login() : PersonOf(event)),
               AuditCell(event.address()), AuditCell(event.call()), AuditCell(event.target()),
               AuditCell(event.result())});
  }
  if (session.json()) {
    session.PrintJson({{"events", std::move(events)}, {"sources", SourcesToJson(list->sources())}});
    return kExitOk;
  }
  table.Print(session.out());
  for (const v1::CallerSource& source : list->sources()) {
    if (source.problem().empty()) continue;
    session.Note("member " + NameOfSource(source) +
                 " did not answer, so its events are missing: " + Printable(source.problem()));
  }
  return kExitOk;
}

}  // namespace

void AddAuthAuditCommand(CLI::App& auth, Action* action) {
  const auto arguments = std::make_shared<AuditArguments>();
  CLI::App* command = auth.add_subcommand("audit", "Show the newest audit events of all members");
  command->footer(
      "The newest event comes first. It lists up to 1,000 of each member, and cairn events --kind audit "
      "finds older ones.\n\n"
      "Examples:\n"
      "  cairn --user root auth audit --limit 20\n"
      "  cairn --user root -o json auth audit | jq '.events[] | select(.result != \"ok\")'");
  command->add_option("--limit", arguments->limit, "The number of events")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  Runs(command, action, arguments, RunAuthAudit);
}

}  // namespace cairn::client
