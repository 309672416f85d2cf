// `cairn zookeeper delete` and `set-acl`.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/zookeeper/commands.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"
#include "common/zookeeper/paths.h"
#include "proto/cairn/v1/zookeeper.grpc.pb.h"

namespace cairn::client {
namespace {

using TreeRepair = v1::RepairZooKeeperTreeRequest;

struct TreeRepairArguments {
  std::string path;
  std::vector<std::string> acl;
  bool recursive = false;
  bool yes = false;
};

// An id may contain colons.
absl::Status ParseAclEntry(const std::string& text, v1::ZooKeeperAclEntry* entry) {
  absl::Status malformed = absl::InvalidArgumentError(absl::StrCat(
      Quoted(text), " is no entry of an ACL: write SCHEME:ID:PERMISSIONS, like world:anyone:cdrwa"));
  const size_t first = text.find(':');
  const size_t last = text.rfind(':');
  if (first == last || last + 1 == text.size()) return malformed;
  entry->set_scheme(text.substr(0, first));
  entry->set_id(text.substr(first + 1, last - first - 1));
  // zkCli joins entries with commas, and an id could hide such a list.
  for (const char* next : {",world:", ",digest:", ",ip:", ",x509:", ",auth:"}) {
    if (text.find(next) != std::string::npos)
      return absl::InvalidArgumentError("separate the entries of an ACL with spaces, not with commas");
  }
  constexpr size_t kDigestHashBytes = 28;
  const std::string hash = entry->id().substr(entry->id().find(':') + 1);
  if (entry->scheme() == "digest" && (hash.size() != kDigestHashBytes || !hash.ends_with('='))) {
    return absl::InvalidArgumentError(
        "a digest is USER:HASH, not a password: make the hash with "
        "printf %s USER:PASSWORD | openssl sha1 -binary | base64");
  }
  for (const char letter : text.substr(last + 1)) {
    const auto* known = std::ranges::find(kPermissionLetters, letter, &std::pair<int32_t, char>::second);
    if (known == std::end(kPermissionLetters)) return malformed;
    entry->set_permissions(entry->permissions() | known->first);
  }
  return absl::OkStatus();
}

// Runs all steps, and adds the nodes that they have changed to `*nodes`.
absl::Status RunRepairSteps(Session& session, TreeRepair request, uint64_t* nodes) {
  const bool deletes = request.action() == TreeRepair::ACTION_DELETE;
  Progress progress(session.progress());
  while (true) {
    v1::RepairZooKeeperTreeResponse step;
    // A repeated deletion could remove a node that a client has just created again.
    absl::Status status = session.client().Run(deletes ? CallKind::kWrite : CallKind::kRepeatableWrite,
                                               [&](grpc::ClientContext& context, const Endpoint& endpoint) {
                                                 step.Clear();
                                                 return v1::ZooKeeperTree::NewStub(endpoint.channel())
                                                     ->RepairZooKeeperTree(&context, request, &step);
                                               });
    // A client, or the sweep of containers, has deleted the rest.
    if (absl::IsNotFound(status) && *nodes > 0) return absl::OkStatus();
    if (!status.ok()) return status;
    *nodes += step.nodes();
    if (step.last_path().empty()) return absl::OkStatus();
    request.set_after(step.last_path());
    progress.Text(absl::StrCat(*nodes, " nodes"));
  }
}

int RunTreeRepair(Session& session, const TreeRepairArguments& arguments) {
  const bool deletes = arguments.acl.empty();
  if (!zookeeper::IsValidPath(arguments.path)) {
    return session.FailUsage(absl::InvalidArgumentError(
        absl::StrCat(Quoted(arguments.path), " is not a valid path: write it like /kafka/brokers")));
  }
  TreeRepair request;
  request.set_action(deletes ? TreeRepair::ACTION_DELETE : TreeRepair::ACTION_SET_ACL);
  request.set_path(arguments.path);
  request.set_recursive(arguments.recursive);
  for (const std::string& entry : arguments.acl) {
    if (const absl::Status parsed = ParseAclEntry(entry, request.add_acl()); !parsed.ok())
      return session.FailUsage(parsed);
  }
  if (arguments.recursive) {
    const absl::Status confirmed =
        session.Confirm(absl::StrCat(Printable(arguments.path), " and all nodes below it will ",
                                     deletes ? "be deleted" : "lose their ACLs and get the new one"),
                        arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
  }
  uint64_t nodes = 0;
  const absl::Status status = RunRepairSteps(session, std::move(request), &nodes);
  const std::string done =
      absl::StrCat(deletes ? "deleted " : "set the ACL of ", nodes, nodes == 1 ? " node" : " nodes");
  if (!status.ok()) {
    if (nodes > 0) session.Note(done + " so far: run the command again for the rest");
    return session.FailOrNo(status);
  }
  if (session.json()) {
    session.PrintJson({{"path", arguments.path}, {"nodes", nodes}});
  } else {
    session.out() << done << '\n';
  }
  return kExitOk;
}

}  // namespace

void AddZooKeeperRepairs(CLI::App& zookeeper, Action* action) {
  auto arguments = std::make_shared<TreeRepairArguments>();
  CLI::App* remove =
      zookeeper.add_subcommand("delete", "Delete a node or a subtree, whatever its ACLs allow");
  remove->footer(
      "With authentication on, this needs role root. A subtree is deleted in steps, children first.\n\n"
      "Examples:\n"
      "  cairn zookeeper delete /kafka/admin/reassign_partitions\n"
      "  cairn zookeeper delete -R /hbase");
  CLI::App* set_acl = zookeeper.add_subcommand("set-acl", "Replace the ACL of a node or a subtree");
  set_acl->footer(
      "With authentication on, this needs role root. The old ACL need not allow the change.\n\n"
      "Examples:\n"
      "  cairn zookeeper set-acl -R /solr world:anyone:cdrwa\n"
      "  cairn zookeeper set-acl /solr/security.json ip:10.0.0.0/8:r x509:CN=solr:cdrwa");
  for (CLI::App* command : {remove, set_acl}) {
    command->add_option("path", arguments->path, "Path of the node")->required();
    command->add_flag("-R,--recursive", arguments->recursive, "Include all nodes below it");
    command->add_flag("-y,--yes", arguments->yes, "Do not ask before a recursive change");
    Runs(command, action, arguments, RunTreeRepair);
  }
  set_acl->add_option("acl", arguments->acl, "Entries, each as SCHEME:ID:PERMISSIONS")->required();
}

}  // namespace cairn::client
