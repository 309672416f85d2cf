#include "client/cairn/member_list.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/snapshot_envelope.h"

namespace cairn::client {
namespace {

constexpr SnapshotFormat kMemberListFormat{"CAIRNMDN", 1, "list of members"};

}  // namespace

std::vector<server::Url> FoundOrLastMembers(std::vector<server::Url> found, const std::string& folder,
                                            const std::string& name, bool needs_tls) {
  if (folder.empty()) return found;
  const std::string path = absl::StrCat(folder, "/", name, ".members");
  const absl::StatusOr<SnapshotEnvelope> file = ReadSnapshotEnvelope(path, kMemberListFormat, name);
  std::vector<server::Url> last =
      server::ParseUrls(file.ok() ? file->content : "").value_or(std::vector<server::Url>());
  if (found.empty()) {
    std::erase_if(last, [needs_tls](const server::Url& url) { return needs_tls && !url.tls; });
    return last;
  }
  if (!std::ranges::is_permutation(found, last)) {
    std::error_code ignored;
    std::filesystem::create_directories(folder, ignored);
    WriteSnapshotEnvelope(path, kMemberListFormat, {absl::Now(), name, server::JoinUrls(found)})
        .IgnoreError();
  }
  return found;
}

}  // namespace cairn::client
