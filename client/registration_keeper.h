// Keeps instances registered, in a thread of its own: registers them, sends their heartbeats (all that are
// due in one message, three within a TTL), and registers anew what the registry no longer knows.
//
//   RegistrationKeeper keeper(registry, {});
//   keeper.Keep(instance);
//   …
//   keeper.DropAll(absl::Seconds(5));
//
// An instance that the client has no right to write is tried again every 2 s, and does not delay the others.
//
// Ids must be unique: of two processes that keep the same one, each would replace the other's again and
// again.
//
// Thread safety: all methods from any thread. Callbacks come from the keeper's thread, one at a time, and
//                never after the destructor; they must not destroy the keeper, or call DropAll.
// Lifetime:      borrows the registry client. Destroying the keeper deregisters nothing: what has a TTL
//                turns critical when it is over.
#ifndef CAIRN_CLIENT_REGISTRATION_KEEPER_H_
#define CAIRN_CLIENT_REGISTRATION_KEEPER_H_

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/registry_client.h"

namespace cairn::client {

// HOST:PORT of the instance's first port. RegistrationKeeper::Keep() uses it for an instance without an id.
std::string DefaultInstanceId(const v1::Instance& instance);

class RegistrationKeeper {
 public:
  // Each may be unset.
  struct Callbacks {
    // It is in the registry: for the first time, changed, or anew after the registry had lost it.
    std::function<void(const v1::Instance&, const v1::RegisterResult&)> on_registered = nullptr;
    // The registry does not take it, and will not: it is kept no longer.
    std::function<void(const v1::Instance&, const absl::Status&)> on_refused = nullptr;
    // Nobody answers, or not well. It goes on trying.
    std::function<void(const absl::Status&)> on_trouble = nullptr;
    // While it returns false, the keeper sends nothing, so the TTLs run out. It must not call the keeper.
    std::function<bool()> is_alive = nullptr;
    // The keeper calls this once for each warning about a registered instance, such as another program with
    // the same id. If this is unset, `on_trouble` gets the warning.
    std::function<void(const v1::Instance&, const std::string&)> on_warning = nullptr;
  };

  RegistrationKeeper(RegistryClient& registry, Callbacks callbacks);
  ~RegistrationKeeper();

  RegistrationKeeper(const RegistrationKeeper&) = delete;
  RegistrationKeeper& operator=(const RegistrationKeeper&) = delete;

  // Registers it soon, and keeps it. One with the same names is replaced. With `resume` one that the registry
  // has as healthy begins in that state instead of its own: for who has been started anew and has yet to find
  // out how it is.
  void Keep(v1::Instance instance, bool resume = false);
  // What its heartbeats say of it from now on, beginning at once. The note is made one line of at most 1024
  // bytes. DRAINING is not said this way and changes nothing: RegistryClient::Drain.
  void SetState(std::string_view name_space, std::string_view service, std::string_view id,
                v1::InstanceState state, const std::string& note);
  // Deregisters it soon, and keeps it no longer.
  void Drop(std::string_view name_space, std::string_view service, std::string_view id);
  // Deregisters all. False: not all within `timeout`; it goes on trying until the keeper is destroyed.
  bool DropAll(absl::Duration timeout);

 private:
  using Name = std::tuple<std::string, std::string, std::string>;  // namespace, service, id
  enum class Stage : uint8_t { kToRegister, kRegistered, kToDrop };
  struct Entry {
    v1::Instance instance;
    Stage stage = Stage::kToRegister;
    uint64_t change = 0;     // which change of it this is: an answer to what was sent before does not count
    bool resume = false;     // its state in the registry is to be asked for before it is registered
    bool asked_for = false;  // a registration has been sent, whatever became of it
    int64_t generation = 0;  // 0: none is known
    absl::Duration ttl;
    absl::Duration due;  // of the next heartbeat, by the steady clock
    std::string note;
    std::string warning;      // the last one that was passed on
    bool to_be_told = false;  // its state has been set since the last heartbeat
    // A member refuses a whole message for one missing right. Its entries then go alone until they succeed.
    bool alone = false;
    absl::Duration denied_until;  // by the steady clock; no message has the entry before then
  };
  // What goes into one message.
  struct Batch {
    std::vector<Name> names;
    std::vector<uint64_t> changes;
    bool is_closed = false;  // it has an entry that goes alone

    bool Takes(const Entry& entry, absl::Duration now) const;
    void Add(const Name& name, const Entry& entry);
  };

  void Run();
  // Each takes what is to be done from the entries, does it without the lock, and notes the answer. False: it
  // failed, and is to be tried again after a pause.
  bool ResumeSome(std::unique_lock<std::mutex>& lock);
  bool RegisterSome(std::unique_lock<std::mutex>& lock);
  bool DropSome(std::unique_lock<std::mutex>& lock);
  bool HeartbeatSome(std::unique_lock<std::mutex>& lock);
  bool Trouble(std::unique_lock<std::mutex>& lock, const absl::Status& status);
  // Notes whether the batch was refused for a missing right, and returns true if so.
  bool NoteDenial(std::unique_lock<std::mutex>& lock, const Batch& batch, const absl::Status& status);
  // The entry, unless it has been changed since it was put into the batch.
  Entry* Unchanged(const Batch& batch, int position) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // When the heartbeat after one sent at `asked` is due.
  static absl::Duration DueAfter(const Entry& entry, absl::Duration asked);
  absl::Duration NextDue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // When the next denied registration or removal is tried again.
  absl::Duration NextRetry() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Has(Stage stage) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  RegistryClient& registry_;
  const Callbacks callbacks_;

  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t changes_ ABSL_GUARDED_BY(mutex_) = 0;
  // Registered and dropped one by one, since the registry refused a whole message, until all is done: so the
  // bad one is found.
  bool one_by_one_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<Name, Entry> entries_ ABSL_GUARDED_BY(mutex_);

  std::thread thread_;  // last: it uses all of the above
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_REGISTRATION_KEEPER_H_
