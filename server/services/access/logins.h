// Checks a name and a password, and limits failed logins. A login by Authenticate gets a
// session token, and a login by HTTP Basic gets none.
//
// The member remembers an HMAC of each user's last good password, so only the first login costs a hash.
// Logins of one user within a minute share a token, because scripts log in for each command.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "common/crypto/secret.h"
#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/access/catch_ups.h"
#include "server/services/access/failed_logins.h"
#include "server/services/access/hash_queue.h"

namespace cairn::server {

struct LoginOptions {
  absl::Duration token_ttl;
  int bcrypt_cost = 0;
};

struct LoginStats {
  uint64_t succeeded = 0;
  uint64_t failed = 0;
  uint64_t hashes = 0;
  uint64_t limited = 0;
};

class Logins {
 public:
  struct Request {
    Caller caller;
    std::string user;
    Secret password;
    std::function<bool()> is_cancelled;
    absl::AnyInvocable<void(ClientError error, const Secret& token)> done;
    bool wants_token = true;
    bool needs_quorum = true;  // If false, this member's copy of the users decides while there is no quorum.
  };

  Logins(MemberKernel& kernel, CatchUps& catch_ups, HashQueue& hashes, const LoginOptions& options)
      : kernel_(kernel), catch_ups_(catch_ups), hashes_(hashes), options_(options) {}

  void Authenticate(Request request);

  // Checks a password at once, if this member remembers it. Returns the user's `credentials`, or else 0.
  uint64_t Recognize(std::string_view address, const std::string& user, const Secret& password);
  // True while failed logins keep this user at this address from logging in.
  bool IsBlocked(std::string_view address, const std::string& user) const;

  const LoginStats& stats() const { return stats_; }

 private:
  struct Attempt;
  using AttemptPtr = std::shared_ptr<Attempt>;

  struct Remembered {
    std::string proof;
    Secret token;
    absl::Duration token_made_at;
  };

  void AwaitCurrentUsers(const AttemptPtr& attempt);
  void CheckPassword(const AttemptPtr& attempt);
  bool IsRemembered(const std::string& user, const std::string& proof) const;
  bool IsRemembered(const Attempt& attempt) const;
  bool IsBlocked(const Attempt& attempt) const;
  void OnPasswordChecked(const AttemptPtr& attempt);
  void ProposeToken(const AttemptPtr& attempt);
  void Finish(Attempt& attempt, ClientError error, const Secret& token = {});
  std::string ProofOf(const Secret& password, const std::string& hash);

  MemberKernel& kernel_;
  CatchUps& catch_ups_;
  HashQueue& hashes_;
  const LoginOptions options_;
  Secret proof_key_;                                         // made at the first login
  absl::flat_hash_map<std::string, Remembered> remembered_;  // by user
  LoginStats stats_;
  FailedLogins failures_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_
