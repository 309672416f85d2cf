#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/cli/cluster/cluster_view.h"
#include "client/cli/cluster/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct DisarmArguments {
  std::string member;
  std::string type;
};

// `what` heads their column; `none` is said when there are none.
void PrintAlarms(Session& session, const etcdserverpb::AlarmResponse& response, const std::string& what,
                 const std::string& none) {
  if (session.json()) return session.PrintJson(ToJson(response));
  if (response.alarms().empty()) {
    session.out() << none << '\n';
    return;
  }
  std::map<uint64_t, std::string> names;
  if (const auto list = session.client().MemberList(/*linearizable=*/false); list.ok()) {
    for (const etcdserverpb::Member& member : list->members()) names[member.id()] = Printable(member.name());
  }
  Table table({"MEMBER", what});
  for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
    const std::string& name = names[alarm.memberid()];
    table.Add(
        {name.empty() ? FormatId(alarm.memberid()) : name, etcdserverpb::AlarmType_Name(alarm.alarm())});
  }
  table.Print(session.out());
}

int ListAlarms(Session& session) {
  const auto response = session.client().Alarms();
  if (!response.ok()) return session.Fail(response.status());
  PrintAlarms(session, *response, "ALARM", "no alarm is raised");
  return kExitOk;
}

int Disarm(Session& session, const DisarmArguments& arguments) {
  uint64_t id = 0;
  if (!arguments.member.empty()) {
    const absl::StatusOr<ClusterView> view = ViewCluster(session);
    if (!view.ok()) return session.Fail(view.status());
    const auto member = view->Find(arguments.member);
    if (!member.ok()) return session.Fail(member.status());
    id = member->id();
  }
  etcdserverpb::AlarmType type = etcdserverpb::NONE;
  if (arguments.type == "nospace") type = etcdserverpb::NOSPACE;
  if (arguments.type == "corrupt") type = etcdserverpb::CORRUPT;
  const auto response = session.client().DisarmAlarms(id, type);
  if (!response.ok()) return session.Fail(response.status());
  PrintAlarms(session, *response, "CLEARED", "there was no such alarm");
  return kExitOk;
}

int Defrag(Session& session) {
  const auto response = session.client().Defragment();
  if (!response.ok()) return session.Fail(response.status());
  if (session.json()) {
    Json json = Json::object();
    if (response->header().member_id() != 0) json["header"] = ToJson(response->header());  // etcd has none
    session.PrintJson(json);
  } else {
    session.out() << "nothing to do: cairn gives space back in the background, without stopping anything\n";
  }
  return kExitOk;
}

}  // namespace

void AddMaintenanceCommands(CLI::App& app, Action* action) {
  CLI::App* alarm = app.add_subcommand("alarm", "Alarms: see and clear them");
  alarm->footer(
      "NOSPACE: the quota or the disk is full, writes are refused; it clears by itself when there is room "
      "again.\n"
      "CORRUPT: a member's data differs from the others'.\n\n"
      "Examples:\n  cairn alarm list\n  cairn alarm disarm");
  alarm->require_subcommand(1);

  CLI::App* list = alarm->add_subcommand("list", "Show raised alarms");
  list->footer("Example:\n  cairn alarm list");
  list->callback([action] { *action = ListAlarms; });

  auto arguments = std::make_shared<DisarmArguments>();
  CLI::App* disarm = alarm->add_subcommand("disarm", "Clear alarms");
  disarm->footer(
      "Remove the cause first: an alarm whose cause stands is raised again.\n\n"
      "Examples:\n"
      "  cairn alarm disarm                          all of them\n"
      "  cairn alarm disarm --member m2 --type nospace");
  disarm->add_option("--member", arguments->member, "Of this member only: name or id");
  disarm->add_option("--type", arguments->type, "Of this kind only")
      ->check(CLI::IsMember({"nospace", "corrupt"}));
  Runs(disarm, action, arguments, Disarm);

  CLI::App* defrag = app.add_subcommand("defrag", "Does nothing: cairn needs no defragmentation");
  defrag->footer(
      "Here for scripts that run it against etcd. Space of deleted and compacted data comes back by "
      "itself.\n\n"
      "Example:\n  cairn defrag");
  defrag->callback([action] { *action = Defrag; });
}

}  // namespace cairn::client
