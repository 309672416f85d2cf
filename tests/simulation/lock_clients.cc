#include "tests/simulation/lock_clients.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/consul_rules.h"

namespace cairn::sim {
namespace {

constexpr int kLockOwners = 4;
constexpr int kLocks = 2;
constexpr uint32_t kShortestSessionTtl = 2;  // seconds
constexpr char kLockUser[] =
    "locker";  // Authentication is off, but sessions record their creator all the same.

std::string LockName(uint64_t number) { return absl::StrCat("locks/", number); }

// Of one operation.
internal::ConsulCommand Command(internal::ConsulVerb verb, const std::string& lock,
                                const std::string& session) {
  internal::ConsulCommand command;
  internal::ConsulOp* op = command.mutable_txn()->add_ops();
  op->set_verb(verb);
  op->set_key(lock);
  op->set_session(session);
  return command;
}

}  // namespace

LockClients::LockClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                         const LockHistory::Terms& terms)
    : ServiceClients(keys),
      scheduler_(scheduler),
      dice_(seed),
      calls_(scheduler, std::move(pick),
             [](Member& member) { return member.running() ? &member.node() : nullptr; }),
      history_(terms) {
  for (int i = 0; i < kLockOwners; ++i) owners_.push_back(std::make_unique<Owner>());
}

void LockClients::Start() {
  for (auto& owner : owners_) Next(*owner);
}

void LockClients::OnApplied(const storage::RevisionEvents& revision) {
  LockChanges changes;
  for (const storage::Event& event : revision.events) {
    if (!TableListener::IsSystem(event)) continue;
    if (storage::IsConsulSessionKey(event.key)) {
      (event.is_delete ? changes.ended : changes.begun).emplace(storage::ConsulIdOf(event.key));
      const std::string creator = storage::ConsulCreatorKey(storage::ConsulIdOf(event.key), kLockUser);
      const auto is_creator = [&](const storage::Event& other) {
        return other.key == creator && other.is_delete == event.is_delete;
      };
      if (std::ranges::any_of(revision.events, is_creator))
        changes.creators.emplace(storage::ConsulIdOf(event.key));
    }
    for (int i = 0; i < kLocks; ++i) {
      if (event.key != storage::ConsulMarkKey(LockName(i))) continue;
      LockState& state = changes.locks[LockName(i)];
      if (event.is_delete) continue;
      const auto mark = TableListener::RecordOf<internal::ConsulKeyMark>(event);
      state = {mark.session(), mark.lock_index()};
    }
  }
  history_.OnApplied(revision.revision.value(), changes, scheduler_.now());
}

void LockClients::Propose(const internal::ConsulCommand& command, Answered answered) {
  auto done = calls_.Once<internal::ConsulResult>(std::move(answered));
  calls_.At([command, done](server::Node& node) {
    const Caller user(std::make_shared<const Login>(Login{.user = kLockUser}), nullptr);
    node.Propose(user, storage::CommandOf(command), [done](storage::Result&& result) {
      internal::ConsulResult parsed;
      if (result.error != ClientError::kOk) return done(absl::UnavailableError("it may have been lost"));
      parsed.ParseFromString(result.body);
      done(std::move(parsed));
    });
  });
}

// --- Owners ---

void LockClients::Next(Owner& owner) {
  scheduler_.After(dice_.Between(absl::Milliseconds(50), absl::Milliseconds(700)),
                   [this, &owner] { Step(owner); });
}

void LockClients::Step(Owner& owner) {
  if (finished_) return;
  Next(owner);
  if (scheduler_.now() < owner.silent_until) return;
  if (owner.session.empty()) return Begin(owner);
  const std::string lock = LockName(dice_.Below(kLocks));
  const uint64_t die = dice_.Below(100);
  if (die < 5) {
    owner.silent_until = scheduler_.now() + dice_.Spread(absl::Seconds(1), absl::Seconds(8));
  } else if (die < 9) {
    End(owner);
  } else if (die < 20) {
    Unlock(owner, lock);
  } else if (die < 50) {
    Lock(owner, lock);
  } else {
    Renew(owner);
  }
}

void LockClients::Begin(Owner& owner) {
  const std::string id = absl::StrCat("s", ++sessions_);
  const auto ttl_s = kShortestSessionTtl + static_cast<uint32_t>(dice_.Below(3));
  const auto delay = absl::Seconds(dice_.Below(3));
  internal::ConsulCommand command;
  command.mutable_create_session()->set_id(id);
  internal::ConsulSession* session = command.mutable_create_session()->mutable_session();
  session->set_node("n");
  session->set_ttl_s(ttl_s);
  session->set_lock_delay_ns(static_cast<uint64_t>(absl::ToInt64Nanoseconds(delay)));
  session->set_delete_keys(dice_.Chance(0.3));
  history_.AsksToBegin(id, absl::Seconds(ttl_s), delay);
  Propose(command, [this, &owner, id, began = scheduler_.now()](const auto& result) {
    history_.MayLive(id, scheduler_.now());
    if (!result.ok() || !result->errors().empty()) return;
    owner.session = id;
    history_.Lives(id, /*was_over=*/false, began);
  });
}

// As the door does: the session's lease is looked up, then renewed.
void LockClients::Renew(Owner& owner) {
  const std::string id = owner.session;
  const bool was_over = history_.IsOver(id);
  auto done = calls_.Once<bool>(
      [this, &owner, id, was_over, began = scheduler_.now()](const absl::StatusOr<bool>& lives) {
        history_.MayLive(id, scheduler_.now());
        if (!lives.ok()) return;
        if (*lives) return history_.Lives(id, was_over, began);
        if (owner.session == id) owner.session.clear();
      });
  calls_.At([id, done](server::Node& node) {
    node.LinearizableBarrier(Caller::Anonymous(), [&node, id, done](ClientError error) {
      if (error != ClientError::kOk) return done(absl::UnavailableError("no leader"));
      const auto session = node.store().FindSystem(storage::ConsulSessionKey(id));
      if (!session.ok()) return done(session.status());
      if (!session->has_value()) return done(false);
      node.LeaseKeepAlive(Caller::Anonymous(), storage::LeaseId((*session)->lease),
                          [done](server::LeaseTime time) {
                            if (time.error != ClientError::kOk)
                              return done(absl::UnavailableError("no leader"));
                            done(time.ttl_s > 0);
                          });
    });
  });
}

void LockClients::End(Owner& owner) {
  internal::ConsulCommand command;
  command.mutable_end_session()->set_id(owner.session);
  history_.AsksToEnd(std::exchange(owner.session, ""));
  Propose(command, [](const auto&) {});
}

void LockClients::Lock(Owner& owner, const std::string& lock) {
  internal::ConsulCommand command = Command(internal::CONSUL_VERB_LOCK, lock, owner.session);
  command.mutable_txn()->mutable_ops(0)->set_value(absl::StrCat("locked ", ++values_));
  history_.AsksToLock(lock, owner.session);
  Propose(command, [this, lock, session = owner.session](const auto& result) {
    if (result.ok() && result->errors().empty()) history_.Locked(lock, session);
  });
}

void LockClients::Unlock(Owner& owner, const std::string& lock) {
  history_.AsksToUnlock(lock, owner.session);
  Propose(Command(internal::CONSUL_VERB_UNLOCK, lock, owner.session), [](const auto&) {});
}

}  // namespace cairn::sim
