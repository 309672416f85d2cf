#include "storage/tables/all/all_tables.h"

#include <algorithm>

#include "storage/tables/config/config_rules.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/consul_rules.h"
#include "storage/tables/consul/pending_keys.h"
#include "storage/tables/consul/session_rules.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/v2keys/v2_record.h"
#include "storage/tables/v2keys/v2_rules.h"

namespace cairn::storage {
namespace {

using internal::Command;

template <typename Result, typename Apply>
ClientError WithResult(std::string* body, Apply apply) {
  if (body == nullptr) return apply(nullptr);
  Result result;
  const ClientError error = apply(&result);
  result.AppendToString(body);
  return error;
}

ClientError ApplyToRegistry(const Command& command, TableTxn* txn, std::string* body) {
  return WithResult<internal::RegistryResult>(body, [&](internal::RegistryResult* result) {
    return ApplyRegistryCommand(command.registry(), txn, result);
  });
}

ClientError ApplyToConfig(const Command& command, TableTxn* txn, std::string* body) {
  return WithResult<internal::ConfigResult>(body, [&](internal::ConfigResult* result) {
    return ApplyConfigCommand(command.config(), txn, result);
  });
}

ClientError ApplyToConsul(const Command& command, TableTxn* txn, std::string* body) {
  const internal::ConsulResult result = ApplyConsulCommand(command.consul(), txn);
  if (body != nullptr) result.AppendToString(body);
  return ClientError::kOk;
}

ClientError ApplyToV2(const Command& command, TableTxn* txn, std::string* body) {
  internal::V2Result result;
  ApplyV2Command(command.v2(), txn, &result);
  if (body != nullptr) result.AppendToString(body);
  return ClientError::kOk;
}

const TableRules kAllTables[] = {
    // A full disk must not keep dead instances in use, so it refuses only registrations.
    {.command = Command::kRegistry,
     .apply = ApplyToRegistry,
     .takes_space = [](const Command& c) { return c.registry().has_register_(); },
     .leased_tables = {kInstanceTable, kQuietTable, kFlapTable, kCriticalTable, kTtlCheckTable},
     .expire = ExpireInstances,
     .followed_table = kInstanceTable,
     .on_changed = OnInstanceChanged},  // ends Consul's sessions
    // Rollouts can still end on a full disk.
    {.command = Command::kConfig,
     .apply = ApplyToConfig,
     .takes_space = [](const Command& c) { return c.config().has_edit_draft() || c.config().has_publish(); }},
    {.command = Command::kConsul,
     .apply = ApplyToConsul,
     .takes_space = [](const Command& c) { return TakesSpace(c.consul()); },
     .leased_tables = {kConsulTable},
     .expire = ExpireConsulRecords},
    {.command = Command::kV2,
     .apply = ApplyToV2,
     .takes_space = [](const Command& c) { return c.v2().kind() != internal::V2Command::DELETE; },
     .leased_tables = {kV2Table},
     .expire = ExpireV2Records},
};

}  // namespace

const TableRules* RulesOf(const Command& command) {
  const auto* rules = std::ranges::find(kAllTables, command.request_case(), &TableRules::command);
  return rules == std::end(kAllTables) ? nullptr : rules;
}

const TableRules* RulesOfLeasedKey(std::string_view key) {
  for (const TableRules& rules : kAllTables) {
    if (rules.leased_tables.find(key.front()) != std::string::npos) return &rules;
  }
  return nullptr;
}

void OnEtcdKeyDeleted(std::string_view key, TableTxn* txn) { ForgetKeyMark(key, txn); }

}  // namespace cairn::storage
