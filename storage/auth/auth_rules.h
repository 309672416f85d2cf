// What each AuthCommand changes. The errors and their order are those of etcd 3.7.
//
// Thread safety: free functions, called while the store applies an entry.
#ifndef CAIRN_STORAGE_AUTH_AUTH_RULES_H_
#define CAIRN_STORAGE_AUTH_AUTH_RULES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "proto/errors.h"
#include "proto/internal/auth.pb.h"
#include "storage/auth/auth_table.h"

namespace cairn::storage {

// These limits hold from feature level kGrants on.
inline constexpr size_t kMaxUsers = 10'000;
inline constexpr size_t kMaxRoles = 10'000;
inline constexpr int kMaxRightsOfRole = 1000;  // key ranges and grants together
inline constexpr size_t kMaxSessionTokens = 100'000;
inline constexpr size_t kMaxFixedTokensOfUser = 1000;

inline constexpr size_t kMaxQuotas = 1000;
inline constexpr size_t kMaxQuotaNameBytes = 1024;
inline constexpr uint64_t kMaxQuotaBytes = uint64_t{1} << 50;

class AuthTxn {
 public:
  virtual ~AuthTxn() = default;

  // True from feature level kGrants on.
  virtual bool knows_grants() const = 0;
  // True from feature level kLimitsAndObservers on.
  virtual bool knows_limits() const = 0;

  // Shows each write at once.
  virtual const AuthTable& table() const = 0;
  virtual void PutRow(const std::string& key, const std::string& value) = 0;
  virtual void DeleteRow(const std::string& key) = 0;

  // Grants or ends one of the store's own leases, which holds no key.
  virtual int64_t GrantLease(int64_t ttl_s) = 0;
  virtual void EndLease(int64_t id) = 0;
};

// A command that fails changes nothing.
ClientError ApplyAuthCommand(const internal::AuthCommand& command, AuthTxn* txn);

// Removes the token that the lease belongs to, if there is one. Returns true for a fixed token, whose end
// takes rights away.
bool OnTokenLeaseExpired(int64_t lease, AuthTxn* txn);

// False if the command can neither take a right from a caller, nor change its limits.
bool MayNarrowRights(const internal::AuthCommand& command);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_AUTH_RULES_H_
