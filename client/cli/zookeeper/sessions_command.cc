// `cairn zookeeper sessions`.
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/cli/zookeeper/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "proto/cairn/v1/zookeeper.grpc.pb.h"

namespace cairn::client {
namespace {

using PathList = google::protobuf::RepeatedPtrField<std::string>;

struct TreeSessionsArguments {
  std::string id;
};

Json PathsToJson(const PathList& paths) {
  Json json = Json::array();
  for (const std::string& path : paths) json.push_back(BytesToJson(path));
  return json;
}

Json TreeSessionToJson(const v1::ZooKeeperSessionInfo& info, bool with_paths) {
  Json json = {{"id", FormatId(static_cast<uint64_t>(info.id()))},
               {"timeout_ms", info.timeout_ms()},
               {"ephemeral_count", info.ephemeral_count()},
               {"watch_count", info.watch_count()}};
  if (!info.member().empty()) json["member"] = info.member();
  if (!info.address().empty()) json["address"] = info.address();
  if (!info.user().empty()) json["user"] = info.user();
  if (with_paths) json["ephemeral_nodes"] = PathsToJson(info.ephemeral_nodes());
  if (with_paths) json["watches"] = PathsToJson(info.watches());
  return json;
}

void AddTreeSession(const v1::ZooKeeperSessionInfo& info, Table* table) {
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : Printable(text); };
  table->Add({absl::StrCat("0x", absl::Hex(info.id())), or_dash(info.address()), or_dash(info.member()),
              or_dash(info.user()), absl::FormatDuration(absl::Milliseconds(info.timeout_ms())),
              absl::StrCat(info.ephemeral_count()), absl::StrCat(info.watch_count())});
}

void PrintPaths(std::ostream& out, const char* title, const PathList& paths, uint64_t count) {
  if (count == 0) return;
  out << '\n' << title << ":\n";
  for (const std::string& path : paths) out << "  " << Printable(path) << '\n';
  if (const auto shown = static_cast<uint64_t>(paths.size()); count > shown)
    out << "  " << count - shown << " more are beyond your grants, or beyond the first MiB\n";
}

int RunTreeSessions(Session& session, const TreeSessionsArguments& arguments) {
  const bool is_single = !arguments.id.empty();
  v1::ListZooKeeperSessionsRequest request;
  if (is_single) {
    const absl::StatusOr<uint64_t> id = ParseId(arguments.id);
    if (!id.ok()) return session.FailUsage(id.status());
    if (*id == 0) return session.FailOrNo(absl::NotFoundError("there is no session 0x0"));
    request.set_session(static_cast<int64_t>(*id));
  }
  Table table({"SESSION", "ADDRESS", "MEMBER", "USER", "TIMEOUT", "EPHEMERAL NODES", "WATCHES"});
  std::set<std::string> unanswered;
  v1::ListZooKeeperSessionsResponse page;
  do {
    const absl::Status status = session.client().Run(CallKind::kRead, [&](grpc::ClientContext& context,
                                                                          const Endpoint& endpoint) {
      page.Clear();
      return v1::ZooKeeperTree::NewStub(endpoint.channel())->ListZooKeeperSessions(&context, request, &page);
    });
    if (!status.ok()) return session.FailOrNo(status);
    unanswered.insert(page.unanswered_members().begin(), page.unanswered_members().end());
    for (const v1::ZooKeeperSessionInfo& info : page.sessions()) {
      session.json() ? session.PrintJson(TreeSessionToJson(info, is_single)) : AddTreeSession(info, &table);
      request.set_after(info.id());
    }
  } while (page.more() && !page.sessions().empty());
  if (!session.json()) table.Print(session.out());
  if (!session.json() && is_single && !page.sessions().empty()) {
    const v1::ZooKeeperSessionInfo& info = page.sessions(0);
    PrintPaths(session.out(), "Ephemeral nodes", info.ephemeral_nodes(), info.ephemeral_count());
    PrintPaths(session.out(), "Watches", info.watches(), info.watch_count());
  }
  if (!unanswered.empty()) {
    session.Note(absl::StrCat("no answer from ", Printable(absl::StrJoin(unanswered, ", ")),
                              ": the clients of those members show no address and no watches"));
  }
  return kExitOk;
}

}  // namespace

void AddZooKeeperSessions(CLI::App& zookeeper, Action* action) {
  auto arguments = std::make_shared<TreeSessionsArguments>();
  CLI::App* sessions = zookeeper.add_subcommand("sessions", "List the sessions of all members");
  sessions->footer(
      "A session without an address has lost its connection, and ends unless its client returns.\n\n"
      "Examples:\n"
      "  cairn zookeeper sessions\n"
      "  cairn zookeeper sessions 0x2a");
  sessions->add_option("session", arguments->id,
                       "Show only this session, with the paths of its nodes and watches");
  Runs(sessions, action, arguments, RunTreeSessions);
}

}  // namespace cairn::client
