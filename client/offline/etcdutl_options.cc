#include "client/offline/etcdutl_options.h"

#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace cairn::client {
namespace {

constexpr char kWriteOut[] = "--write-out";
// cairnd has the same defaults.
constexpr char kDefaultMemberName[] = "default";
constexpr char kDefaultPeerUrl[] = "http://127.0.0.1:2380";

std::set<std::string> PeerUrlsIn(const std::string& list) {
  std::set<std::string> urls;
  for (const absl::string_view url : absl::StrSplit(list, ',', absl::SkipEmpty())) {
    urls.emplace(absl::StripSuffix(url, "/"));
  }
  return urls;
}

absl::Status CheckAdvertisedUrls(const storage::RestorePlan& plan, const std::string& advertised) {
  for (const storage::RestoreMember& member : plan.members) {
    const std::set<std::string> listed(member.peer_urls.begin(), member.peer_urls.end());
    if (member.name != plan.name || listed == PeerUrlsIn(advertised)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--initial-advertise-peer-urls: --initial-cluster gives member ", plan.name,
                     " the URLs ", absl::StrJoin(listed, ","), ". Name the same URLs in both options"));
  }
  return absl::OkStatus();
}

}  // namespace

void AddWriteOutOption(CLI::App& app) {
  app.add_option("-w,--write-out", "For snapshot commands: a form of the answer as in etcdutl")
      ->type_name("TEXT")
      ->check(CLI::IsMember({"simple", "table", "json", "fields"}));
}

std::string WriteOutOf(const CLI::App& command) {
  if (command.get_parent() != nullptr) return WriteOutOf(*command.get_parent());
  const std::vector<std::string>& values = command.get_option(kWriteOut)->results();
  return values.empty() ? "" : values.back();
}

absl::Status ApplyWriteOut(const CLI::App& app, GlobalOptions* options) {
  const std::string write_out = WriteOutOf(app);
  if (write_out.empty()) return absl::OkStatus();
  if (app.get_subcommands().front()->get_name() != "snapshot") {
    return absl::InvalidArgumentError("--write-out: only cairn snapshot takes this option. Use --output");
  }
  if (write_out == "json") options->output = write_out;
  return absl::OkStatus();
}

void EtcdutlOptions::AddTo(CLI::App& restore) {
  restore.get_option("--name")->default_str(kDefaultMemberName);
  restore.get_option("--data-dir")->default_str("NAME.cairn");
  restore.get_option("--initial-cluster")->default_str("NAME=PEER_URLS");
  restore
      .add_option("--initial-advertise-peer-urls", peer_urls,
                  "This member's PEER_URLS. With this option, several members need no --restored-at")
      ->default_str(kDefaultPeerUrl);
  restore.add_flag("--skip-hash-check", skip_hash_check,
                   "Accept a file of etcd without a SHA-256, such as member/snap/db");
  restore.add_flag("--mark-compacted", mark_compacted,
                   "Cancel watches of the old cluster's clients, as by default");
  restore.add_option("--wal-dir", wal_dir, "Accepted for etcd's scripts: the log lies in the data directory");
  restore.add_option("--initial-memory-map-size", memory_map_bytes,
                     "Accepted for etcd's scripts: cairn maps no file into memory");
}

absl::StatusOr<storage::RestorePlan> EtcdutlOptions::ToPlan(Session& session,
                                                            PlanArguments* arguments) const {
  if (mark_compacted && arguments->keep_watches) {
    return absl::InvalidArgumentError(
        "--mark-compacted cancels the watches that --keep-watches keeps. Choose one");
  }
  if (arguments->name.empty()) arguments->name = kDefaultMemberName;
  if (arguments->data_dir.empty()) arguments->data_dir = arguments->name + ".cairn";
  if (arguments->initial_cluster.empty()) {
    std::vector<std::string> members;
    for (const std::string& url : PeerUrlsIn(peer_urls.empty() ? kDefaultPeerUrl : peer_urls)) {
      members.push_back(absl::StrCat(arguments->name, "=", url));
    }
    arguments->initial_cluster = absl::StrJoin(members, ",");
  }
  // A script for etcd restores each member at another time, and has no option for a common time.
  arguments->timeless = !peer_urls.empty() && arguments->restored_at.empty();
  absl::StatusOr<storage::RestorePlan> plan = arguments->ToPlan();
  if (plan.ok() && arguments->timeless && plan->members.size() == 1) {
    arguments->timeless = false;
    plan = arguments->ToPlan();
  }
  if (!plan.ok()) return plan;
  if (!peer_urls.empty()) {
    if (absl::Status status = CheckAdvertisedUrls(*plan, peer_urls); !status.ok()) return status;
  }
  plan->skip_hash_check = skip_hash_check;

  if (arguments->timeless) {
    session.Note(
        "without --restored-at, another restore of this file gets the same ids and revisions. "
        "Give each restore a new --initial-cluster-token, and a repeated restore a larger --bump-revision");
  }
  if (!wal_dir.empty()) session.Note("--wal-dir is ignored: the log lies in the data directory");
  if (memory_map_bytes) session.Note("--initial-memory-map-size is ignored: cairn maps no file into memory");
  return plan;
}

}  // namespace cairn::client
