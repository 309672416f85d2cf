// Decides every call, below all APIs. A member asks before it proposes or reads, and again when it applies a
// command.
//
// The decision never depends on whether a key exists, so a refusal reveals nothing.
// These rules decide what Apply writes, so a change needs a feature level (docs/internals/hacking.md).
//
// Thread safety: as AuthTable.
#ifndef CAIRN_STORAGE_AUTH_AUTHORIZE_H_
#define CAIRN_STORAGE_AUTH_AUTHORIZE_H_

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "proto/errors.h"
#include "storage/auth/auth_table.h"
#include "storage/auth/needs.h"

namespace cairn::storage {

// The fields mean the same as in internal::Actor.
struct Actor {
  bool member = false;
  std::string_view user = {};
  uint64_t credentials = 0;
  std::string_view fixed_token = {};
};

// What a decision needs to know of the store.
class StoreFacts {
 public:
  virtual ~StoreFacts() = default;

  // True from feature level kGrants on.
  virtual bool knows_grants() const = 0;
  // True from feature level kSecrets on.
  virtual bool knows_secrets() const = 0;

  // True if `test` accepts each key of etcd's space that the lease holds. The order of the keys is arbitrary.
  virtual bool AllKeysOfLease(int64_t lease, absl::FunctionRef<bool(std::string_view key)> test) const = 0;
  // The same for the keys that a session of Consul's API holds.
  virtual bool AllKeysOfSession(std::string_view session,
                                absl::FunctionRef<bool(std::string_view key)> test) const = 0;
  // The user who created that session. Empty if the session is from below feature level kOwners, was created
  // without a login, or does not exist. Valid until the store changes.
  virtual std::string_view CreatorOfSession(std::string_view session) const = 0;
};

struct Verdict {
  ClientError error = ClientError::kOk;
  bool by_anonymous = false;  // Only role `anonymous` allows the call.
};

Verdict AuthorizeNeeds(const AuthTable& table, const StoreFacts& facts, const Actor& actor, NeedSource needs);

// `request` is anything that NeedsOf() takes.
template <typename Request>
Verdict Authorize(const AuthTable& table, const StoreFacts& facts, const Actor& actor,
                  const Request& request) {
  if (!table.enabled()) return {};
  return AuthorizeNeeds(table, facts, actor, [&request](NeedVisitor visit) { NeedsOf(request, visit); });
}

// True for the errors that Authorize() returns.
bool IsRefusal(ClientError error);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_AUTHORIZE_H_
