#include "server/core/kernel/member_requests.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "common/url.h"

namespace cairn::server {

std::optional<std::vector<std::string>> CheckedPeerUrls(const RepeatedString& given) {
  // Each that has a name costs every member a thread, again after each start.
  constexpr int kMostUrls = 16;
  if (given.empty() || given.size() > kMostUrls) return std::nullopt;
  std::vector<std::string> urls;
  for (const std::string& text : given) {
    const absl::string_view trimmed = absl::StripAsciiWhitespace(text);
    const absl::StatusOr<Url> url = ParseUrl(std::string_view(trimmed.data(), trimmed.size()));
    if (!url.ok() || url->IsUnspecified()) return std::nullopt;  // others would call themselves
    urls.push_back(url->ToString());
  }
  std::sort(urls.begin(), urls.end());
  if (std::adjacent_find(urls.begin(), urls.end()) != urls.end()) return std::nullopt;
  return urls;
}

raft::NodeId PickMemberId(const Kernel& kernel, Random& random) {
  for (;;) {
    const raft::NodeId id(random.Next());
    if (id && !FindMember(kernel, id)) return id;
  }
}

void AwaitPublication(Kernel& kernel, const Caller& caller, Kernel::ErrorDone done) {
  if (kernel.IsPublished()) return done(ClientError::kOk);
  // This barrier waits for the first leader, and then for the publication.
  kernel.ConfirmAge(caller, [&kernel, done = std::move(done)](ClientError error) mutable {
    if (kernel.IsPublished()) return done(ClientError::kOk);
    done(error == ClientError::kOk ? ClientError::kTimeoutWaitApplied : error);
  });
}

std::optional<MemberInfo> FindMember(const Kernel& kernel, raft::NodeId id) {
  for (MemberInfo& member : kernel.Members()) {
    if (member.id == id) return std::move(member);
  }
  return std::nullopt;
}

}  // namespace cairn::server
