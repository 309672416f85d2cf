// Checks a name and a password, and limits failed logins. A login by Authenticate gets a
// session token, and a login by HTTP Basic gets none.
//
// The member remembers an HMAC of each user's last good password, so only the first login costs a hash.
// Logins of one user within a minute share a token, because scripts log in for each command.
//
// A member that holds its writes cannot store a token, so it sends callers to the other members. If those are
// no majority, an operator must still be able to save the data. The member then checks the password against
// its own copy of the users, and answers with a rescue token. Only this member accepts that token, and only
// until it stores writes again.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "common/crypto/secret.h"
#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/write_holds.h"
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

  struct RescueToken {
    std::string user;
    uint64_t credentials = 0;
    Secret token;
  };

  Logins(MemberKernel& kernel, CatchUps& catch_ups, HashQueue& hashes, WriteHolds& holds,
         const LoginOptions& options)
      : kernel_(kernel), catch_ups_(catch_ups), hashes_(hashes), holds_(holds), options_(options) {}

  void Authenticate(Request request);

  // Checks a password at once, if this member remembers it. Returns the user's `credentials`, or else 0.
  uint64_t Recognize(std::string_view address, const std::string& user, const Secret& password);
  // True while failed logins keep this user at this address from logging in.
  bool IsBlocked(std::string_view address, const std::string& user) const;

  // Returns null unless the token is valid now.
  const RescueToken* FindRescueToken(const std::string& digest) const;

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
  const Secret& RescueTokenOf(const Attempt& attempt);
  void ForgetRescueTokensLater();
  void Finish(Attempt& attempt, ClientError error, const Secret& token = {});
  std::string ProofOf(const Secret& password, const std::string& hash);

  MemberKernel& kernel_;
  CatchUps& catch_ups_;
  HashQueue& hashes_;
  WriteHolds& holds_;
  const LoginOptions options_;
  Secret proof_key_;                                             // made at the first login
  absl::flat_hash_map<std::string, Remembered> remembered_;      // by user
  absl::flat_hash_map<std::string, RescueToken> rescue_tokens_;  // by digest; one for each user
  std::unique_ptr<Timer> rescue_timer_;
  LoginStats stats_;
  FailedLogins failures_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_LOGINS_H_
