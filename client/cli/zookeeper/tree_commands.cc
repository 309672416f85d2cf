// `cairn zookeeper ls` and `get`.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/cli/zookeeper/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/zookeeper/acl.h"
#include "common/zookeeper/paths.h"
#include "proto/cairn/v1/zookeeper.grpc.pb.h"

namespace cairn::client {
namespace {

constexpr uint32_t kChildrenPerCall = 1000;

struct TreeViewArguments {
  std::string path = "/";
  std::string digest_file;
  bool recursive = false;
  bool stat = false;
  bool acl = false;
  bool raw = false;
};

template <typename Request>
absl::StatusOr<Request> TreeRequestOf(const TreeViewArguments& arguments) {
  if (!zookeeper::IsValidPath(arguments.path)) {
    return absl::InvalidArgumentError(
        absl::StrCat(Quoted(arguments.path), " is not a valid path: write it like /kafka/brokers"));
  }
  const absl::StatusOr<std::vector<std::string>> digests = ReadDigests(arguments.digest_file);
  if (!digests.ok()) return digests.status();
  Request request;
  request.set_path(arguments.path);
  for (const std::string& digest : *digests) request.add_digests(digest);
  return request;
}

std::string ZxidText(int64_t zxid) { return FormatId(static_cast<uint64_t>(zxid)); }

Json NodeStatToJson(const v1::ZooKeeperStat& stat) {
  Json json = {{"czxid", ZxidText(stat.czxid())},   {"mzxid", ZxidText(stat.mzxid())},
               {"pzxid", ZxidText(stat.pzxid())},   {"ctime_ms", stat.ctime_ms()},
               {"mtime_ms", stat.mtime_ms()},       {"version", stat.version()},
               {"cversion", stat.cversion()},       {"aversion", stat.aversion()},
               {"data_length", stat.data_length()}, {"num_children", stat.num_children()}};
  if (stat.ephemeral_owner() != 0) json["ephemeral_owner"] = ZxidText(stat.ephemeral_owner());
  return json;
}

std::string PermissionLetters(int32_t permissions) {
  std::string letters;
  for (const auto& [permission, letter] : kPermissionLetters) {
    if ((permissions & permission) != 0) letters.push_back(letter);
  }
  return letters;
}

// --- ls ---

// Prints each node when it arrives, and holds one page for each level of the tree.
class TreeLister {
 public:
  TreeLister(Session& session, v1::ListZooKeeperChildrenRequest request, bool recursive)
      : session_(session), request_(std::move(request)), recursive_(recursive) {
    request_.set_limit(kChildrenPerCall);
    levels_.push_back({request_.path()});
  }

  absl::Status Run() {
    while (!levels_.empty() && session_.out().good()) {
      Level& level = levels_.back();
      if (level.printed < level.page.children_size()) {
        const v1::ZooKeeperChild child = level.page.children(level.printed++);
        Print(zookeeper::ChildOf(level.path, child.name()), child);
      } else if (!level.is_fetched || level.page.more()) {
        absl::Status status = Fetch(&level);
        // A client may delete a node after its parent was listed.
        if (!status.ok() && (levels_.size() == 1 || !absl::IsNotFound(status))) return status;
      } else {
        levels_.pop_back();
      }
    }
    return absl::OkStatus();
  }

 private:
  struct Level {
    std::string path;
    v1::ListZooKeeperChildrenResponse page = {};
    int printed = 0;
    bool is_fetched = false;
  };

  absl::Status Fetch(Level* level) {
    request_.set_path(level->path);
    request_.set_after(level->printed > 0 ? level->page.children(level->printed - 1).name() : "");
    level->printed = 0;
    level->is_fetched = true;
    return session_.client().Run(CallKind::kRead,
                                 [&](grpc::ClientContext& context, const Endpoint& endpoint) {
                                   level->page.Clear();
                                   return v1::ZooKeeperTree::NewStub(endpoint.channel())
                                       ->ListZooKeeperChildren(&context, request_, &level->page);
                                 });
  }

  void Print(const std::string& path, const v1::ZooKeeperChild& child) {
    if (session_.json()) {
      Json json = {{"path", path}, {"name", child.name()}};
      if (child.has_stat()) json["stat"] = NodeStatToJson(child.stat());
      session_.PrintJson(json);
    } else {
      session_.out() << Printable(recursive_ ? path : child.name()) << '\n';
    }
    if (!recursive_) return;
    if (child.refused_by_acl()) {
      session_.Note(absl::StrCat("the ACL of ", Printable(path), " hides its children: give --digest-file"));
    } else if (!child.has_stat() || child.stat().num_children() > 0) {
      levels_.push_back({path});
    }
  }

  Session& session_;
  v1::ListZooKeeperChildrenRequest request_;
  const bool recursive_;
  std::vector<Level> levels_;
};

int RunTreeList(Session& session, const TreeViewArguments& arguments) {
  auto request = TreeRequestOf<v1::ListZooKeeperChildrenRequest>(arguments);
  if (!request.ok()) return session.FailUsage(request.status());
  const absl::Status status = TreeLister(session, *std::move(request), arguments.recursive).Run();
  return status.ok() ? kExitOk : session.FailOrNo(status);
}

// --- get ---

Json TreeNodeToJson(const v1::GetZooKeeperNodeResponse& response) {
  const v1::ZooKeeperNode& node = response.node();
  Json json = {{"path", node.path()}, {"kind", response.kind()}};
  if (response.ttl_ms() != 0) json["ttl_ms"] = response.ttl_ms();
  if (!node.null_data()) json["data"] = BytesToJson(node.data());
  json["stat"] = NodeStatToJson(node.stat());
  json["acl"] = Json::array();
  for (const v1::ZooKeeperAclEntry& entry : node.acl()) {
    json["acl"].push_back({{"scheme", entry.scheme()},
                           {"id", BytesToJson(entry.id())},
                           {"permissions", PermissionLetters(entry.permissions())}});
  }
  return json;
}

void PrintNodeStat(std::ostream& out, const v1::GetZooKeeperNodeResponse& response) {
  const v1::ZooKeeperStat& stat = response.node().stat();
  const auto hex = [](int64_t id) { return absl::StrCat("0x", absl::Hex(id)); };
  const auto utc = [](int64_t unix_ms) {
    return absl::FormatTime("%Y-%m-%d %H:%M:%E3S UTC", absl::FromUnixMillis(unix_ms), absl::UTCTimeZone());
  };
  Table table({"FIELD", "VALUE"});
  table.Add({"kind", Printable(response.kind())});
  if (response.ttl_ms() != 0) table.Add({"ttl", absl::FormatDuration(absl::Milliseconds(response.ttl_ms()))});
  if (stat.ephemeral_owner() != 0) table.Add({"ephemeralOwner", hex(stat.ephemeral_owner())});
  table.Add({"czxid", hex(stat.czxid())});
  table.Add({"mzxid", hex(stat.mzxid())});
  table.Add({"pzxid", hex(stat.pzxid())});
  table.Add({"ctime", utc(stat.ctime_ms())});
  table.Add({"mtime", utc(stat.mtime_ms())});
  table.Add({"version", absl::StrCat(stat.version())});
  table.Add({"cversion", absl::StrCat(stat.cversion())});
  table.Add({"aversion", absl::StrCat(stat.aversion())});
  table.Add({"dataLength", absl::StrCat(stat.data_length())});
  table.Add({"numChildren", absl::StrCat(stat.num_children())});
  table.Print(out << '\n');
}

void PrintNodeAcl(std::ostream& out, const v1::ZooKeeperNode& node) {
  Table table({"SCHEME", "ID", "PERMISSIONS"});
  for (const v1::ZooKeeperAclEntry& entry : node.acl())
    table.Add({Printable(entry.scheme()), Printable(entry.id()), PermissionLetters(entry.permissions())});
  table.Print(out << '\n');
}

int RunTreeGet(Session& session, const TreeViewArguments& arguments) {
  const auto request = TreeRequestOf<v1::GetZooKeeperNodeRequest>(arguments);
  if (!request.ok()) return session.FailUsage(request.status());
  if (arguments.raw && session.json())
    return session.FailUsage(absl::InvalidArgumentError("--raw prints no JSON: leave out one of them"));
  v1::GetZooKeeperNodeResponse response;
  const absl::Status status = session.client().Run(CallKind::kRead, [&](grpc::ClientContext& context,
                                                                        const Endpoint& endpoint) {
    response.Clear();
    return v1::ZooKeeperTree::NewStub(endpoint.channel())->GetZooKeeperNode(&context, *request, &response);
  });
  if (!status.ok()) return session.FailOrNo(status);
  if (session.json()) {
    session.PrintJson(TreeNodeToJson(response));
  } else if (arguments.raw) {
    session.out() << response.node().data();
  } else {
    session.out() << Printable(response.node().data()) << '\n';
    if (arguments.stat) PrintNodeStat(session.out(), response);
    if (arguments.acl) PrintNodeAcl(session.out(), response.node());
  }
  return kExitOk;
}

}  // namespace

void AddZooKeeperViews(CLI::App& zookeeper, Action* action) {
  auto arguments = std::make_shared<TreeViewArguments>();
  CLI::App* list = zookeeper.add_subcommand("ls", "List the children of a node");
  list->footer(
      "With -o json, each child is one line, with its Stat.\n\n"
      "Examples:\n"
      "  cairn zookeeper ls\n"
      "  cairn zookeeper ls -R /kafka/brokers");
  list->add_option("path", arguments->path, "Path of the node")->capture_default_str();
  list->add_flag("-R,--recursive", arguments->recursive, "List the paths of all nodes below it");
  AddDigestFileOption(*list, &arguments->digest_file);
  Runs(list, action, arguments, RunTreeList);

  CLI::App* get = zookeeper.add_subcommand("get", "Show the data of a node");
  get->footer(
      "Control characters in the data are escaped. With -o json, the Stat and the ACL are always shown.\n\n"
      "Examples:\n"
      "  cairn zookeeper get /kafka/controller --stat --acl\n"
      "  cairn zookeeper get /solr/security.json --raw > security.json");
  get->add_option("path", arguments->path, "Path of the node")->required();
  CLI::Option* raw = get->add_flag("--raw", arguments->raw, "Print exactly the bytes of the data");
  get->add_flag("--stat", arguments->stat, "Show the Stat too")->excludes(raw);
  get->add_flag("--acl", arguments->acl, "Show the ACL too")->excludes(raw);
  AddDigestFileOption(*get, &arguments->digest_file);
  Runs(get, action, arguments, RunTreeGet);
}

}  // namespace cairn::client
