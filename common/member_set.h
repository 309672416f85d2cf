// A numbered set of members, like the pods of a StatefulSet: cairn-0, cairn-1 and so on.
//
// Thread safety: value types and pure functions.

#ifndef CAIRN_COMMON_MEMBER_SET_H_
#define CAIRN_COMMON_MEMBER_SET_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/url.h"

namespace cairn::server {

inline constexpr size_t kMaxSetSize = 9;
// Observers have names like cairn-observer-0, with a number below this.
inline constexpr size_t kMaxSetObservers = 8;
inline constexpr std::string_view kObserverInfix = "observer-";

struct MemberSet {
  std::string prefix;  // of the names, with the hyphen
  std::string domain;  // may be empty
  uint16_t peer_port = 0;
  size_t size = 0;  // The numbers below it belong to the set.
  size_t own = 0;   // this member's number
  // This member is outside the set. It hands its cluster to the set, and then leaves.
  bool takes_over = false;
  // Set on an observer, to its own number among the observers. `own` is then kMaxSetSize, which no voter has.
  std::optional<size_t> observer = std::nullopt;

  std::string NameOf(size_t number) const;
  Url PeerUrlOf(size_t number) const;
  // Returns nullopt for a URL that is not the set's. The number may be `size` or higher.
  std::optional<size_t> NumberOf(std::string_view peer_url) const;
  bool IsUrlOfObserver(std::string_view peer_url) const;
};

// Returns the number at the end of a name such as cairn-2. For a host, only the first label counts.
std::optional<size_t> NumberInName(std::string_view name);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_MEMBER_SET_H_
