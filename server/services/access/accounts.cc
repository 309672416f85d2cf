#include "server/services/access/accounts.h"

#include <memory>

#include "absl/time/clock.h"
#include "common/crypto/password.h"
#include "server/services/access/session_token.h"

namespace cairn::server {

void Accounts::Read(const Caller& caller, storage::Need::Kind need, std::string name, ReadDone done) {
  kernel_.LinearizableBarrier(caller, lifetime_.Guard([this, caller, need, name = std::move(name),
                                                       done = std::move(done)](ClientError error) mutable {
    Rights& rights = kernel_.rights();
    done(error == ClientError::kOk ? rights.Check(caller, storage::Need{need, name}) : error, rights.table());
  }));
}

void Accounts::ReadStatus(absl::AnyInvocable<void(bool enabled, uint64_t revision)> done) {
  catch_ups_.Wait(0, lifetime_.Guard([this, done = std::move(done)]() mutable {
    const storage::AuthTable& table = kernel_.rights().table();
    done(table.enabled(), table.revision());
  }));
}

void Accounts::Change(const Caller& caller, internal::AuthCommand change, Kernel::Done done) {
  internal::Command command;
  *command.mutable_auth() = std::move(change);
  kernel_.Propose(caller, std::move(command), std::move(done));
}

void Accounts::ChangeWithPassword(const Caller& caller, internal::AuthCommand change, Secret password,
                                  Kernel::Done done) {
  if (password.Reveal().size() > kMaxPasswordBytes) return done({.error = ClientError::kPasswordTooLong});
  if (!IsUsablePassword(password)) return done({.error = ClientError::kPasswordUnusable});
  const auto hash = std::make_shared<std::string>();
  hashes_.Add({
      .is_needed = [] { return true; },
      .work = [hash, password = std::move(password),
               cost = options_.bcrypt_cost] { *hash = HashPassword(password, cost); },
      .done =
          [this, hash, caller, change = std::move(change),
           done = std::move(done)](ClientError error) mutable {
            if (error != ClientError::kOk) return done({.error = error});
            (change.has_add_user() ? change.mutable_add_user() : change.mutable_change_password())
                ->set_hash(*hash);
            Change(caller, std::move(change), std::move(done));
          },
  });
}

void Accounts::AddFixedToken(
    const Caller& caller, internal::AuthCommand::FixedToken token, const Secret& secret,
    absl::AnyInvocable<void(ClientError, const internal::AuthCommand::FixedToken&)> done) {
  token.set_digest(DigestOfToken(secret.Reveal()));
  token.set_created_unix_s(absl::ToUnixSeconds(absl::Now()));
  internal::AuthCommand change;
  *change.mutable_add_fixed_token() = token;
  Change(caller, std::move(change),
         [token = std::move(token), done = std::move(done)](const storage::Result& result) mutable {
           done(result.error, token);
         });
}

bool Accounts::HasEnded(const internal::TokenRecord& token) {
  Rights& rights = kernel_.rights();
  rights.SetWallClock(absl::ToUnixSeconds(absl::Now()));
  return rights.HasEnded(token);
}

void Accounts::Enable(const Caller& caller, Kernel::Done done) {
  Read(caller, storage::Need::Kind::kRoot, "",
       [this, caller, done = std::move(done)](ClientError error, const storage::AuthTable& table) mutable {
         if (error != ClientError::kOk) return done({.error = error});
         const bool would_close = !table.enabled() && table.FindUser(storage::kRootUser) != nullptr &&
                                  table.FindRole(storage::kAnonymousRole) == nullptr;
         if (would_close && options_.has_instances())
           return done({.error = ClientError::kServicesWouldExpire});
         internal::AuthCommand change;
         change.set_set_enabled(true);
         Change(caller, std::move(change), std::move(done));
       });
}

}  // namespace cairn::server
