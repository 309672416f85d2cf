#include "storage/tables/consul/session_rules.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/check.h"
#include "storage/ports/old_rules.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/pending_keys.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {

namespace {

using cairn::internal::ConsulKeyMark;
using cairn::internal::ConsulResult;
using cairn::internal::ConsulSession;
using cairn::internal::ConsulSessionInstance;
using cairn::internal::InstanceRecord;
using cairn::v1::InstanceState;

constexpr uint64_t kSecondNs = 1'000'000'000;
constexpr uint64_t kMaxLockDelayNs = 60 * kSecondNs;
constexpr uint64_t kMostDelayRecords = 1000;  // of one session

ConsulSession ParseSession(const TableValue& value) {
  ConsulSession session;
  CAIRN_CHECK(session.ParseFromString(*value.bytes)) << "a stored session does not parse";
  return session;
}

std::string KeyOfInstance(const ConsulSessionInstance& instance) {
  return InstanceKeyOf({instance.namespace_(), instance.service(), instance.id()});
}

// The last parts of the keys with this prefix.
std::vector<std::string> Below(const std::string& prefix, TableTxn* txn) {
  std::vector<std::string> found;
  txn->Visit(Space::kSystem, prefix, [&](std::string_view key, const TableValue& /*value*/) {
    found.emplace_back(key.substr(prefix.size()));
    return true;
  });
  return found;
}

// nullopt: it is not there.
std::optional<InstanceRecord> FindInstance(std::string_view instance_key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, instance_key);
  if (!value.has_value()) return std::nullopt;
  return ParseInstanceRecord(*value);
}

// What the check has come to: one that the members run, or that of the TTL. nullopt: the instance has none
// such.
std::optional<InstanceState> StateOfCheck(const InstanceRecord& record, const ConsulSessionInstance& wanted) {
  const std::string run_check = ConsulRunCheckId(wanted.check());
  for (const cairn::internal::CheckRecord& check : record.checks()) {
    if (check.id() != run_check) continue;
    // Nobody runs the checks of a silent agent.
    const bool is_silent = record.is_of_agent() && !IsHealthy(TtlState(record));
    return is_silent ? cairn::v1::INSTANCE_STATE_CRITICAL : check.state();
  }
  if (record.ttl_s() == 0) return std::nullopt;
  cairn::v1::Instance instance;
  CAIRN_CHECK(instance.ParseFromString(record.spec())) << "a stored instance does not parse";
  instance.set_id(wanted.id());
  instance.set_ttl_s(record.ttl_s());
  if (ConsulTtlCheckOf(instance) != wanted.check()) return std::nullopt;
  return TtlState(record);
}

enum class Support { kMissing, kCritical, kStands };

// Whether a session can stand on the check, whatever the instance's other checks say. What is said of the
// instance as a whole is above all of them: that it drains, was set by hand, or that its failures are held
// back. To Consul's clients all states but the healthy ones are critical.
Support SupportOf(const InstanceRecord& record, const ConsulSessionInstance& wanted) {
  const std::optional<InstanceState> state = StateOfCheck(record, wanted);
  if (!state.has_value()) return Support::kMissing;
  const bool is_decided = IsDecidedByHand(record) || record.held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
  return IsHealthy(is_decided ? ShownState(record) : *state) ? Support::kStands : Support::kCritical;
}

void Release(const std::string& key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, ConsulMarkKey(key));
  CAIRN_CHECK(value.has_value()) << "a key is held without a mark";
  ConsulKeyMark mark;
  CAIRN_CHECK(mark.ParseFromString(*value->bytes)) << "a stored mark of a key does not parse";
  mark.clear_session();
  txn->Put(Space::kSystem, ConsulMarkKey(key), mark.SerializeAsString(), 0);
}

// Adds no record for each key, because an expiry cannot be refused when the memory is short.
void LetGoOfManyKeys(std::string_view id, const ConsulSession& session, int64_t delay, TableTxn* txn) {
  const std::string prefix = ConsulHeldKey(id, "");
  txn->Put(Space::kSystem, ConsulEndedKey(id), "", delay);
  txn->ChangeEach(Space::kSystem, prefix, [&](const std::string& held) {
    const std::string key = held.substr(prefix.size());
    if (!session.delete_keys()) return Release(key, txn);
    txn->Delete(Space::kSystem, ConsulMarkKey(key));  // first, or the key would take `held` along
    txn->Delete(Space::kEtcd, key);
  });
}

void LetGoOfKeys(std::string_view id, const ConsulSession& session, TableTxn* txn) {
  const std::string prefix = ConsulHeldKey(id, "");
  const uint64_t keys = txn->CountKeys(Space::kSystem, prefix);
  if (keys == 0) return;
  int64_t delay = 0;
  if (session.lock_delay_ns() > 0) {
    const uint64_t delay_ns = std::min(session.lock_delay_ns(), kMaxLockDelayNs);
    delay = txn->GrantLease(static_cast<int64_t>((delay_ns + kSecondNs - 1) / kSecondNs));
  }
  if (delay != 0 && keys > kMostDelayRecords && !old_rules::DelaysEachLock(txn->level()))
    return LetGoOfManyKeys(id, session, delay, txn);
  txn->ChangeEach(Space::kSystem, prefix, [&](const std::string& held) {
    const std::string key = held.substr(prefix.size());
    if (session.delete_keys()) {
      txn->Delete(Space::kEtcd, key);
      ForgetKeyMark(key, txn);
    } else {
      Release(key, txn);
      txn->Delete(Space::kSystem, ConsulHeldKey(id, key));
    }
    if (delay != 0) txn->Put(Space::kSystem, ConsulDelayKey(key), "", delay);
  });
}

// Call this before a session ends without its client's wish.
void NoteLostLocks(std::string_view id, const ConsulSession& session, std::string cause, TableTxn* txn) {
  const std::string prefix = ConsulHeldKey(id, "");
  txn->VisitKeys(Space::kSystem, prefix, [&](std::string_view first) {
    txn->Note({.type = "expiry.consul-session",
               .name = std::string(first.substr(prefix.size())),
               .item = std::string(id),
               .user = session.owner(),
               .cause = std::move(cause),
               .count = txn->CountKeys(Space::kSystem, prefix)});
    return false;
  });
}

// All but its lease.
void Remove(std::string_view id, const ConsulSession& session, TableTxn* txn) {
  LetGoOfKeys(id, session, txn);
  for (const ConsulSessionInstance& instance : session.instances()) {
    txn->Delete(Space::kSystem, ConsulInstanceKey(KeyOfInstance(instance), id));
  }
  for (const std::string& creator : Below(ConsulCreatorKey(id, ""), txn))
    txn->Delete(Space::kSystem, ConsulCreatorKey(id, creator));
  txn->Delete(Space::kSystem, ConsulNodeKey(session.node(), id));
  txn->Delete(Space::kSystem, ConsulSessionKey(id));
  CountChange({session.owner(), HoldingsOf(session)}, {}, txn);
}

}  // namespace

// The session is stored by its id, and again by its node. The count must not depend on how a build encodes
// it.
Holdings HoldingsOf(const ConsulSession& session) {
  size_t bytes = kPutOverhead + session.name().size() + session.node().size() + session.ttl().size();
  for (const std::string& check : session.node_checks()) bytes += check.size() + 2;
  for (const auto& check : session.service_checks())
    bytes += check.id().size() + check.namespace_().size() + 2;
  for (const ConsulSessionInstance& instance : session.instances())
    bytes += kPutOverhead + KeyOfInstance(instance).size() + instance.check().size();
  return {.sessions = 1, .bytes = 2 * static_cast<int64_t>(bytes)};
}

ConsulResult CreateConsulSession(const cairn::internal::ConsulSessionCreation& request,
                                 std::string_view creator, TableTxn* txn) {
  ConsulResult result;
  ConsulSession session = request.session();
  const std::string key = ConsulSessionKey(request.id());
  if (txn->Get(Space::kSystem, key).has_value() ||
      txn->Get(Space::kSystem, ConsulEndedKey(request.id())).has_value()) {
    result.add_errors()->set_what(absl::StrCat("session ", request.id(), " exists already: create another"));
    return result;
  }
  for (const ConsulSessionInstance& instance : session.instances()) {
    const std::optional<InstanceRecord> record = FindInstance(KeyOfInstance(instance), txn);
    const Support support = record.has_value() ? SupportOf(*record, instance) : Support::kMissing;
    if (support == Support::kMissing) {
      result.add_errors()->set_what(absl::StrCat("Missing check '", instance.check(), "' registration"));
    } else if (support == Support::kCritical) {
      result.add_errors()->set_what(absl::StrCat("Check '", instance.check(), "' is in critical state"));
    }
  }
  if (!result.errors().empty()) return result;
  session.set_lease(session.ttl_s() > 0 ? txn->GrantLease(session.ttl_s()) : 0);
  session.set_owner(OwnerFor(creator, *txn));
  CountChange({}, {session.owner(), HoldingsOf(session)}, txn);
  const std::string bytes = session.SerializeAsString();
  txn->Put(Space::kSystem, key, bytes, session.lease());
  txn->Put(Space::kSystem, ConsulNodeKey(session.node(), request.id()), bytes, 0);
  if (!old_rules::LacksSessionCreators(txn->level()) && !creator.empty())
    txn->Put(Space::kSystem, ConsulCreatorKey(request.id(), creator), "", 0);
  for (const ConsulSessionInstance& instance : session.instances()) {
    txn->Put(Space::kSystem, ConsulInstanceKey(KeyOfInstance(instance), request.id()), "", 0);
  }
  return result;
}

int64_t GraceOfConsulSessionS(const TableValue& value) {
  const ConsulSession session = ParseSession(value);
  absl::Duration ttl;
  if (!absl::ParseDuration(session.ttl(), &ttl)) return 0;
  return std::max<int64_t>(ConsulSessionLeaseS(ttl) - session.ttl_s(), 0);
}

bool HasLockDelay(std::string_view key, TableTxn* txn) {
  bool found = txn->Get(Space::kSystem, ConsulDelayKey(key)).has_value();
  txn->VisitKeys(Space::kSystem, ConsulEndedKey(""), [&](std::string_view ended) {
    found = found || txn->Get(Space::kSystem, ConsulHeldKey(ConsulIdOf(ended), key)).has_value();
    return !found;
  });
  return found;
}

void EndConsulSession(std::string_view id, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, ConsulSessionKey(id));
  if (!value.has_value()) return;
  const ConsulSession session = ParseSession(*value);
  Remove(id, session, txn);
  if (session.lease() != 0) txn->EndLease(session.lease());
}

void OnInstanceChanged(std::string_view instance_key, TableTxn* txn) {
  const std::vector<std::string> sessions = Below(ConsulInstanceKey(instance_key, ""), txn);
  if (sessions.empty()) return;
  const std::optional<InstanceRecord> record = FindInstance(instance_key, txn);
  for (const std::string& id : sessions) {
    const std::optional<TableValue> value = txn->Get(Space::kSystem, ConsulSessionKey(id));
    CAIRN_CHECK(value.has_value()) << "an instance names a session that is not there";
    const ConsulSession session = ParseSession(*value);
    const auto& instances = session.instances();
    const auto failed =
        std::find_if(instances.begin(), instances.end(), [&](const ConsulSessionInstance& instance) {
          return KeyOfInstance(instance) == instance_key &&
                 (!record.has_value() || SupportOf(*record, instance) != Support::kStands);
        });
    if (failed == instances.end()) continue;
    // The reader of the key may not be allowed to read the service, so the cause does not name it.
    NoteLostLocks(id, session,
                  record.has_value() ? "a check that it depends on is critical or gone"
                                     : "the service or node of its check was removed",
                  txn);
    EndConsulSession(id, txn);
  }
}

void ExpireConsulRecords(std::span<const std::string> keys, TableTxn* txn) {
  for (const std::string& key : keys) {
    const bool is_of_many = key.starts_with(ConsulEndedKey(""));
    if (is_of_many) {
      txn->ChangeEach(Space::kSystem, ConsulHeldKey(ConsulIdOf(key), ""),
                      [txn](const std::string& held) { txn->Delete(Space::kSystem, held); });
    }
    if (is_of_many || IsConsulDelayKey(key) || key.starts_with(FenceKeyOf(""))) {
      txn->Delete(Space::kSystem, key);
      continue;
    }
    CAIRN_CHECK(IsConsulSessionKey(key)) << "a record of an unknown table was attached to a lease";
    const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
    CAIRN_CHECK(value.has_value()) << "a lease holds a session that is not there";
    const ConsulSession session = ParseSession(*value);
    NoteLostLocks(ConsulIdOf(key), session,
                  session.ttl().empty() ? "the agent of its host fell silent"
                                        : absl::StrCat("nobody renewed it within its TTL of ", session.ttl()),
                  txn);
    Remove(ConsulIdOf(key), session, txn);
  }
}

}  // namespace cairn::storage
