#include "server/etcd_data.h"

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "storage/disk/data_dir.h"

namespace cairn::server {
namespace {

// Each etcd member's own file can end at another revision, so all members must restore one snapshot.
std::string StepsToRestoreEtcd(const Options& options, const std::string& directory) {
  std::vector<std::string> members;
  for (const InitialMember& member : options.initial_cluster) {
    for (const Url& url : member.peer_urls) members.push_back(absl::StrCat(member.name, "=", url.ToString()));
  }
  return absl::StrCat(
      "while etcd runs, save one snapshot for all members (etcdctl snapshot save etcd.db), then restore it "
      "(cairn snapshot restore etcd.db --data-dir ",
      directory, " --name ", options.name, " --initial-cluster ", absl::StrJoin(members, ","), ")");
}

}  // namespace

absl::Status CheckForEtcdData(const Options& options) {
  if (options.opened_dir.valid()) return absl::OkStatus();  // An earlier life of this process has checked.
  if (storage::HoldsEtcdData(options.data_dir)) {
    return absl::FailedPreconditionError(
        absl::StrCat(options.data_dir, " holds the data of an etcd member, which cairnd does not read: ",
                     StepsToRestoreEtcd(options, "NEW_DIR"), ", and start with --data-dir NEW_DIR"));
  }
  const std::string etcd_default = options.name + ".etcd";
  if (options.data_dir_is_explicit) return absl::OkStatus();
  // Only etcd's own user may look into its directory.
  std::error_code error;
  const bool is_closed =
      !std::filesystem::exists(etcd_default + "/member", error) && error == std::errc::permission_denied;
  if (!is_closed && !storage::HoldsEtcdData(etcd_default)) return absl::OkStatus();
  // Opening the directory reports a damaged identity later.
  const absl::StatusOr<std::optional<storage::Identity>> own = storage::PeekIdentity(options.data_dir);
  if (!own.ok() || own->has_value()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(etcd_default, is_closed ? " may hold" : " holds",
                   " the data of an etcd member, and cairnd would start without it: ",
                   StepsToRestoreEtcd(options, options.data_dir),
                   "; to start empty on purpose, set --data-dir ", options.data_dir));
}

}  // namespace cairn::server
