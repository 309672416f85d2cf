// Decides whether a namespace's content comes from a folder. The only record of that is a mark at the end of
// each release's comment, such as "[folder shop-team 0123456789abcdef]".
//
// Thread safety: values and pure functions.
#ifndef CAIRN_CLIENT_CLI_APPLY_OWNERSHIP_H_
#define CAIRN_CLIENT_CLI_APPLY_OWNERSHIP_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/apply/content.h"
#include "client/cli/apply/folder.h"

namespace cairn::client::apply {

struct Mark {
  std::string folder;
  std::string hash;       // of the declared content
  uint64_t replaces = 0;  // a release whose rollout was aborted only to make way for this one
};

// Shortens the message if the comment would be too long.
std::string CommentWithMark(std::string message, const Mark& mark);
std::optional<Mark> MarkOf(const v1::ConfigRelease& release);

// The reason of an abort that does not speak against the aborted release.
inline constexpr char kReplacedReason[] = "a newer commit replaces it";

struct AbortedRelease {
  uint64_t number = 0;
  Content base, content;
};

// What a plan needs to know of a declared namespace.
struct NamespaceState {
  uint64_t newest() const { return history.empty() ? 0 : history.front().number(); }

  bool exists = false;  // It has a release, perhaps only that of a rollout.
  Release current;
  v1::ConfigGuard guard;
  // Newest first. If the namespace plainly agrees with the folder, this has only the current release.
  std::vector<v1::ConfigRelease> history;
  v1::Rollout rollout;                  // the last one; its id is 0 if it was not read, or if there was none
  std::optional<Release> target;        // of a running rollout
  bool made_way_for_secret = false;     // A release that changed only secrets has aborted `rollout`.
  std::optional<Content> seen;          // what was current at the release `seen`
  std::vector<AbortedRelease> aborted;  // those of RecentAborts(), if the content differs
  // Only for a refusal: the release since which the content is as it is.
  v1::ConfigRelease changed_in;
  // These three are read only for a deletion.
  std::vector<std::string> children;
  std::vector<std::string> protections;  // the scopes of those that cover it
  std::string followers;                 // as AskForFollowers() words them
};

// True if replacing the current content loses no change by hand.
bool IsKnownToFolder(const std::string& folder, const DeclaredConfig& declared, const NamespaceState& state);

// True if the declared content is that of the last release that a folder has made current.
bool IsAsLastApplied(const DeclaredConfig& declared, const NamespaceState& state);
// Returns the newest release of a folder that had the declared content and has been current, or 0.
uint64_t FindEarlierRelease(const DeclaredConfig& declared, const NamespaceState& state);

// Returns the newest few releases of folders that were aborted since a folder's last good release. It leaves
// out those that a newer commit has replaced.
std::vector<const v1::ConfigRelease*> RecentAborts(const NamespaceState& state);

// Returns the number of an aborted release that the declared content would send again, or 0. That is a
// release with equal content, or a recent one whose changes are all still declared.
uint64_t FindAborted(const DeclaredConfig& declared, const NamespaceState& state);

// Returns the target of the last rollout if it runs, or if a newer commit or a secret has aborted it.
// Otherwise returns 0.
uint64_t ReplacedRelease(const NamespaceState& state);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_OWNERSHIP_H_
