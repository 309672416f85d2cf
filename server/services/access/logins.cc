#include "server/services/access/logins.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/crypto/password.h"
#include "common/saved_text.h"
#include "server/access/network.h"
#include "server/services/access/session_token.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kShareTokenFor = absl::Seconds(60);
constexpr size_t kMaxRememberedUsers = 10'000;
constexpr size_t kMaxLoginNameBytes = 4096;

}  // namespace

struct Logins::Attempt {
  Request request;
  bool is_usable;
  std::string network;
  // The user's record when the check began. `hash` is empty for an unknown user.
  std::string hash = {};
  uint64_t credentials = 0;
  std::string proof = {};
  bool matches = false;
  bool is_rescue = false;
  bool was_hashed = false;
  bool was_blocked = false;  // The hash was skipped, because too many logins have failed meanwhile.
  bool is_counted = false;   // as FailedLogins::AddGuess() says
};

void Logins::Authenticate(Request request) {
  if (const std::string_view sent = request.password.Reveal();
      sent.size() > kMaxPasswordBytes && sent.starts_with(kByteOrderMark))
    request.password = Secret(sent.substr(kByteOrderMark.size()));
  // A waiting attempt must not hold a megabyte.
  const bool is_usable = IsUsablePassword(request.password) && request.user.size() <= kMaxLoginNameBytes;
  if (!is_usable) {
    request.password = Secret();
    request.user = request.user.substr(0, kMaxLoginNameBytes);
  }
  std::string network = NetworkOf(request.caller.address());
  const auto attempt = std::make_shared<Attempt>(Attempt{std::move(request), is_usable, std::move(network)});
  if (kernel_.rights().table().enabled()) return AwaitCurrentUsers(attempt);
  // While authentication is off, a client must get its answer also without a quorum.
  catch_ups_.Wait(0, lifetime_.Guard([this, attempt] {
    kernel_.rights().table().enabled() ? AwaitCurrentUsers(attempt) : CheckPassword(attempt);
  }));
}

// A blocked user gets no answer here either, or it could try passwords at full speed.
uint64_t Logins::Recognize(std::string_view address, const std::string& user, const Secret& password) {
  const storage::AuthTable::User* found = kernel_.rights().table().FindUser(user);
  if (found == nullptr || IsBlocked(address, user)) return 0;
  return IsRemembered(user, ProofOf(password, found->record().hash())) ? found->record().credentials() : 0;
}

bool Logins::IsBlocked(std::string_view address, const std::string& user) const {
  return failures_.IsBlocked(NetworkOf(address), user, kernel_.loop().Now());
}

// A counted attempt has passed the limit of its user.
bool Logins::IsBlocked(const Attempt& attempt) const {
  const absl::Duration now = kernel_.loop().Now();
  return attempt.is_counted ? failures_.IsNetworkBlocked(attempt.network, now)
                            : failures_.IsBlocked(attempt.network, attempt.request.user, now);
}

void Logins::AwaitCurrentUsers(const AttemptPtr& attempt) {
  if (IsBlocked(*attempt)) return Finish(*attempt, ClientError::kTooManyRequests);
  attempt->is_counted = failures_.AddGuess(attempt->network, attempt->request.user,
                                           ProofOf(attempt->request.password, ""), kernel_.loop().Now());
  const auto is_on_its_own = [this, attempt] { return !attempt->request.needs_quorum && !kernel_.leader(); };
  if (is_on_its_own()) return CheckPassword(attempt);
  if (holds_.is_held()) {
    return holds_.AskIfRescueIsNeeded(lifetime_.Guard([this, attempt](bool is_needed) {
      attempt->is_rescue = is_needed;
      // Clients of all releases send a call elsewhere after this error.
      is_needed ? CheckPassword(attempt) : Finish(*attempt, ClientError::kTimeoutWaitApplied);
    }));
  }
  kernel_.LinearizableBarrier(
      MemberKernel::own(), lifetime_.Guard([this, attempt, is_on_its_own](ClientError error) {
        error == ClientError::kOk || is_on_its_own() ? CheckPassword(attempt) : Finish(*attempt, error);
      }));
}

void Logins::CheckPassword(const AttemptPtr& attempt) {
  Rights& rights = kernel_.rights();
  const Request& request = attempt->request;
  if (!rights.table().enabled()) {
    rights.callers().AddLoginAttempt(request.caller, request.user, kernel_.loop().Now());
    return Finish(*attempt, ClientError::kAuthNotEnabled);
  }
  if (IsBlocked(*attempt)) return Finish(*attempt, ClientError::kTooManyRequests);
  if (const storage::AuthTable::User* user = rights.table().FindUser(request.user)) {
    if (user->record().no_password()) return Finish(*attempt, ClientError::kNoPasswordUser);
    attempt->hash = user->record().hash();
    attempt->credentials = user->record().credentials();
  }
  if (!attempt->is_usable) return Finish(*attempt, ClientError::kAuthFailed);
  attempt->proof = ProofOf(request.password, attempt->hash);
  if (IsRemembered(*attempt)) return OnPasswordChecked(attempt);
  hashes_.Add({
      .network = attempt->network,
      // When a crowd logs in as one user, the first hash serves all the others.
      .is_needed =
          [this, attempt] {
            attempt->was_blocked = IsBlocked(*attempt);
            if (attempt->was_blocked || attempt->request.is_cancelled() || IsRemembered(*attempt))
              return false;
            ++stats_.hashes;
            attempt->was_hashed = true;
            return true;
          },
      .work =
          [&state = *attempt, cost = options_.bcrypt_cost] {
            // An unknown user also costs a hash, so that response times do not reveal names.
            const auto matches = [&](const Secret& password) {
              if (state.hash.empty()) (void)HashPassword(password, cost);
              return PasswordMatches(password, state.hash);
            };
            // --password-file drops a file's byte order mark, but a program may send the file as it is.
            const std::string_view sent = state.request.password.Reveal();
            state.matches =
                matches(state.request.password) ||
                (sent.starts_with(kByteOrderMark) && matches(Secret(sent.substr(kByteOrderMark.size()))));
          },
      .done =
          [this, attempt](ClientError error) {
            if (attempt->was_blocked) error = ClientError::kTooManyRequests;
            // A client that has left is not a failed login.
            if (error == ClientError::kOk && !attempt->was_hashed && attempt->request.is_cancelled())
              error = ClientError::kTimeout;
            error == ClientError::kOk ? OnPasswordChecked(attempt) : Finish(*attempt, error);
          },
  });
}

std::string Logins::ProofOf(const Secret& password, const std::string& hash) {
  if (proof_key_.empty()) proof_key_ = Secret::RandomBytes(32);
  // The hash is part of the key, so a new password makes the remembered proof useless.
  const std::string key = std::string(proof_key_.Reveal()) + hash;
  unsigned char proof[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  const char* text = password.empty() ? "" : password.Reveal().data();
  CAIRN_CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                   reinterpret_cast<const unsigned char*>(text), password.Reveal().size(), proof,
                   &size) != nullptr);
  return {reinterpret_cast<const char*>(proof), size};
}

bool Logins::IsRemembered(const std::string& user, const std::string& proof) const {
  const auto found = remembered_.find(user);
  return found != remembered_.end() && found->second.proof.size() == proof.size() &&
         CRYPTO_memcmp(found->second.proof.data(), proof.data(), proof.size()) == 0;
}

bool Logins::IsRemembered(const Attempt& attempt) const {
  return IsRemembered(attempt.request.user, attempt.proof);
}

void Logins::OnPasswordChecked(const AttemptPtr& attempt) {
  const storage::AuthTable& table = kernel_.rights().table();
  const storage::AuthTable::User* user = table.FindUser(attempt->request.user);
  const bool is_current = user != nullptr && user->record().credentials() == attempt->credentials;
  if (!is_current || !(attempt->matches || IsRemembered(*attempt)))
    return Finish(*attempt, ClientError::kAuthFailed);

  if (std::exchange(attempt->is_counted, false))
    failures_.RemoveGuess(attempt->network, attempt->request.user);
  if (remembered_.size() >= kMaxRememberedUsers) remembered_.clear();
  Remembered& remembered = remembered_[attempt->request.user];
  remembered.proof = attempt->proof;
  if (!attempt->request.wants_token) return Finish(*attempt, ClientError::kOk);
  if (attempt->is_rescue) return Finish(*attempt, ClientError::kOk, RescueTokenOf(*attempt));
  // The lease lasts a third longer than a token, so a shared token still has its whole lifetime.
  const bool is_recent =
      kernel_.loop().Now() - remembered.token_made_at < std::min(kShareTokenFor, options_.token_ttl / 3);
  if (is_recent && !remembered.token.empty() &&
      table.FindToken(DigestOfToken(remembered.token.Reveal())) != nullptr) {
    return Finish(*attempt, ClientError::kOk, remembered.token);
  }
  ProposeToken(attempt);
}

void Logins::ProposeToken(const AttemptPtr& attempt) {
  const Secret secret = NewTokenSecret();
  internal::Command command;
  internal::AuthCommand::Token& token = *command.mutable_auth()->mutable_add_token();
  token.set_digest(DigestOfToken(secret.Reveal()));
  token.set_user(attempt->request.user);
  token.set_credentials(attempt->credentials);
  token.set_ttl_s(absl::ToInt64Seconds(absl::Ceil(options_.token_ttl * 4 / 3, absl::Seconds(1))));
  kernel_.Propose(
      MemberKernel::own(), std::move(command),
      lifetime_.Guard([this, attempt, secret, began = kernel_.loop().Now()](const storage::Result& result) {
        if (result.error != ClientError::kOk) return Finish(*attempt, result.error);
        Remembered& remembered = remembered_[attempt->request.user];
        remembered.token = CompleteToken(secret, result.body);
        remembered.token_made_at = began;
        Finish(*attempt, ClientError::kOk, remembered.token);
      }));
}

const Secret& Logins::RescueTokenOf(const Attempt& attempt) {
  for (const auto& [digest, rescue] : rescue_tokens_) {
    if (rescue.user == attempt.request.user && rescue.credentials == attempt.credentials) return rescue.token;
  }
  if (rescue_tokens_.empty()) ForgetRescueTokensLater();
  const Secret token =
      CompleteToken(NewTokenSecret(), std::to_string(kernel_.store_status().applied_index().value()));
  RescueToken& made = rescue_tokens_[DigestOfToken(token.Reveal())];
  made = {attempt.request.user, attempt.credentials, token};
  return made.token;
}

// Clients log in again by themselves, and a running snapshot needs no token.
void Logins::ForgetRescueTokensLater() {
  rescue_timer_ = kernel_.loop().After(options_.token_ttl, [this] { rescue_tokens_.clear(); });
}

const Logins::RescueToken* Logins::FindRescueToken(const std::string& digest) const {
  const auto found = rescue_tokens_.find(digest);
  return found != rescue_tokens_.end() && holds_.is_held() ? &found->second : nullptr;
}

void Logins::Finish(Attempt& attempt, ClientError error, const Secret& token) {
  const bool has_failed = error == ClientError::kAuthFailed || error == ClientError::kNoPasswordUser;
  const bool is_limited = error == ClientError::kTooManyRequests;
  stats_.succeeded += error == ClientError::kOk ? 1 : 0;
  stats_.failed += has_failed ? 1 : 0;
  stats_.limited += is_limited ? 1 : 0;
  if (has_failed)
    failures_.AddFailure(attempt.network, attempt.request.user, attempt.is_counted, kernel_.loop().Now());
  const Audit& audit = kernel_.rights().audit();
  if (has_failed || is_limited || (error == ClientError::kOk && audit.Covers(AuditScope::kWrites))) {
    const Caller& caller = attempt.request.caller;
    const Login login{
        .user = attempt.request.user, .address = std::string(caller.address()), .kind = LoginKind::kPassword};
    audit.Record({.caller = Caller(std::make_shared<const Login>(login), caller.route()),
                  .target = "log in",
                  .result = error,
                  .is_refusal = error != ClientError::kOk,
                  .is_routine = error == ClientError::kOk});
  }
  attempt.request.done(error, token);
}

}  // namespace cairn::server
