// Reads and changes users and roles for the APIs. A password becomes a hash before it reaches the log.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_ACCOUNTS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_ACCOUNTS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "common/crypto/secret.h"
#include "common/lifetime.h"
#include "proto/internal/auth.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/access/catch_ups.h"
#include "server/services/access/hash_queue.h"

namespace cairn::server {

class Accounts {
 public:
  struct Options {
    int bcrypt_cost = 0;
    std::function<bool()> has_instances;  // True if the registry holds any instance.
  };

  // The table is valid only during the call, and only with kOk.
  using ReadDone = absl::AnyInvocable<void(ClientError error, const storage::AuthTable& table)>;

  Accounts(MemberKernel& kernel, CatchUps& catch_ups, HashQueue& hashes, Options options)
      : kernel_(kernel), catch_ups_(catch_ups), hashes_(hashes), options_(std::move(options)) {}

  // Linearizable. `name` is the Need's key.
  void Read(const Caller& caller, storage::Need::Kind need, std::string name, ReadDone done);
  // Needs no right. The answer is current if a quorum answers within a second.
  void ReadStatus(absl::AnyInvocable<void(bool enabled, uint64_t revision)> done);

  void Change(const Caller& caller, internal::AuthCommand change, Kernel::Done done);
  // `change` is add_user or change_password, without the hash.
  void ChangeWithPassword(const Caller& caller, internal::AuthCommand change, Secret password,
                          Kernel::Done done);
  // `token` has the user, the lifetime and the remark. `done` gets it back with the digest and the time.
  void AddFixedToken(const Caller& caller, internal::AuthCommand::FixedToken token, const Secret& secret,
                     absl::AnyInvocable<void(ClientError, const internal::AuthCommand::FixedToken&)> done);
  // A token can end before its lease removes the record.
  bool HasEnded(const internal::TokenRecord& token);
  // Refuses if registered instances would lose their heartbeats by accident.
  void Enable(const Caller& caller, Kernel::Done done);

 private:
  MemberKernel& kernel_;
  CatchUps& catch_ups_;
  HashQueue& hashes_;
  const Options options_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_ACCOUNTS_H_
