// Requests at /kv/KEY, parsed and checked.
//
// Thread safety: value types, free functions.
#ifndef CAIRN_SERVER_API_KEYS_KV_REQUEST_H_
#define CAIRN_SERVER_API_KEYS_KV_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/etcd/rpc.pb.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

// The tags of an If-Match or If-None-Match: "*", or mod revisions.
struct TagCondition {
  bool any = false;
  std::vector<int64_t> revisions;
  // mod_revision 0: there is no such key.
  bool Matches(int64_t mod_revision) const;
};

// The condition of that header; none: the header is not there. A tag that is none of ours matches nothing.
// INVALID_ARGUMENT: it is no list of entity tags.
absl::StatusOr<std::optional<TagCondition>> ParseCondition(const HttpRequest& request,
                                                           std::string_view header);

std::string TagOf(int64_t mod_revision);

// What a GET or DELETE covers.
struct KvRange {
  std::string key;
  std::string range_end;  // empty: the one key
};
// The key behind /kv/, or with `prefix` all that begin with it (an empty one is every key).
KvRange RangeOf(std::string_view below, bool prefix);

struct KvRead {
  enum class Kind : uint8_t { kValue, kWait, kEvents, kKeys, kPrefix };
  Kind kind = Kind::kValue;
  KvRange range;
  bool stale = false;            // what this member has
  int64_t revision = 0;          // 0 = now
  std::optional<int64_t> after;  // kWait, kEvents: a revision that the client has seen
  std::optional<TagCondition> if_none_match;
  absl::Duration wait;  // kWait
  int64_t limit = 0;    // kKeys, kPrefix
  std::string from;     // kKeys, kPrefix: the first key of the page; empty = the prefix itself
};

inline constexpr int64_t kDefaultKvPage = 1'000;
inline constexpr int64_t kMaxKvPage = 10'000;
inline constexpr absl::Duration kMaxKvWait = absl::Minutes(10);

// INVALID_ARGUMENT: what is wrong with it. Unknown parameters, and those that do not go together, are
// refused.
absl::StatusOr<KvRead> ParseKvRead(const HttpRequest& request);

// INVALID_ARGUMENT unless every parameter is one of `known`, once.
absl::Status CheckParameters(const HttpRequest& request, std::initializer_list<std::string_view> known);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_REQUEST_H_
