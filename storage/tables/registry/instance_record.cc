#include "storage/tables/registry/instance_record.h"

#include <algorithm>

#include "common/utf8.h"

namespace cairn::storage {

namespace {
// No name holds one, so keys sort by namespace, then service, then id.
constexpr char kSeparator = '\0';

using cairn::v1::InstanceState;

std::string KeyOfCheck(char table, std::string_view instance_key, std::string_view check) {
  std::string key(instance_key);
  key[0] = table;
  key.push_back(kSeparator);
  return key.append(check);
}

int Badness(InstanceState state) {
  switch (state) {
    case cairn::v1::INSTANCE_STATE_PASSING:
      return 0;
    case cairn::v1::INSTANCE_STATE_WARNING:
      return 1;
    case cairn::v1::INSTANCE_STATE_STARTING:
      return 2;
    default:
      return 3;
  }
}

void AddDecisions(const cairn::internal::InstanceRecord& record, cairn::v1::Instance* instance) {
  using Decision = cairn::v1::InstanceDecision;
  constexpr const char* kSetTo[] = {"set to starting", "set to passing", "set to warning", "set to critical"};
  const auto add = [instance](Decision::Kind kind, const char* summary,
                              const cairn::internal::Override& details) {
    Decision& decision = *instance->add_decisions();
    decision.set_kind(kind);
    decision.set_summary(summary);
    decision.set_author(RepairedLine(details.author(), details.author().size()));
    decision.set_reason(details.reason());
  };
  const cairn::internal::InstanceOverrides all = OverridesOf(record);
  if (all.has_drain()) add(Decision::KIND_DRAIN, "drained", all.drain());
  if (all.has_maintenance()) add(Decision::KIND_MAINTENANCE, "in maintenance", all.maintenance());
  if (all.has_state())
    add(Decision::KIND_STATE, kSetTo[std::clamp<int>(record.set_state(), 1, 4) - 1], all.state());
  if (all.has_edit()) add(Decision::KIND_EDIT, "edited", all.edit());
  if (all.has_host_maintenance())
    add(Decision::KIND_HOST_MAINTENANCE, "host in maintenance", all.host_maintenance());
  if (all.has_drain() || all.has_maintenance() || (all.has_state() && !all.has_host_maintenance())) {
    instance->set_note(instance->decisions(0).reason());
  } else if (all.has_host_maintenance()) {
    instance->set_note(all.host_maintenance().reason());
  }
}
}  // namespace

using cairn::internal::CheckRecord;
using cairn::internal::InstanceRecord;

std::string InstancePrefix(std::string_view name_space, std::string_view service) {
  std::string prefix;
  prefix.reserve(3 + name_space.size() + service.size());
  prefix.push_back(kInstanceTable);
  prefix.append(name_space).push_back(kSeparator);
  if (!service.empty()) prefix.append(service).push_back(kSeparator);
  return prefix;
}

std::string InstanceKeyOf(const InstanceName& name) {
  std::string key = InstancePrefix(name.name_space, name.service);
  key.append(name.id);
  return key;
}

std::string ServiceCountKeyOf(std::string_view name_space, std::string_view service) {
  std::string key(1, kServiceCountTable);
  key.append(name_space).push_back(kSeparator);
  return key.append(service);
}

std::string QuietKeyOf(const InstanceName& name) { return QuietKeyOfInstance(InstanceKeyOf(name)); }

std::string QuietKeyOfInstance(std::string_view instance_key) {
  std::string key(instance_key);
  key[0] = kQuietTable;
  return key;
}

std::string InstanceKeyOfQuiet(std::string_view quiet_key) {
  std::string key(quiet_key);
  key[0] = kInstanceTable;
  return key;
}

std::string InstanceKeyOfCount(std::string_view count_key) {
  std::string key(count_key);
  key[0] = kInstanceTable;
  key.push_back(kSeparator);
  return key;
}

std::string CriticalKeyOf(std::string_view instance_key, std::string_view check) {
  return KeyOfCheck(kCriticalTable, instance_key, check);
}

std::string TtlCheckKeyOf(std::string_view instance_key, std::string_view check) {
  return KeyOfCheck(kTtlCheckTable, instance_key, check);
}

std::string FlapKeyOf(std::string_view instance_key, std::string_view check) {
  return KeyOfCheck(kFlapTable, instance_key, check);
}

std::string InstanceKeyOfCheck(std::string_view check_key) {
  std::string key(check_key.substr(0, check_key.rfind(kSeparator)));
  key[0] = kInstanceTable;
  return key;
}

std::string_view CheckIdOfKey(std::string_view check_key) {
  return check_key.substr(check_key.rfind(kSeparator) + 1);
}

std::string InstanceKeyOfLeased(std::string_view key) {
  if (key[0] == kCriticalTable || key[0] == kTtlCheckTable || key[0] == kFlapTable)
    return InstanceKeyOfCheck(key);
  return std::string(1, kInstanceTable).append(key.substr(1));
}

bool ParseInstanceKey(std::string_view key, InstanceName* name) {
  if (key.empty() || key[0] != kInstanceTable) return false;
  key.remove_prefix(1);
  const size_t first = key.find(kSeparator);
  if (first == std::string_view::npos) return false;
  const size_t second = key.find(kSeparator, first + 1);
  if (second == std::string_view::npos) return false;
  *name = {key.substr(0, first), key.substr(first + 1, second - first - 1), key.substr(second + 1)};
  return true;
}

bool HasRunOut(const CheckRecord& check) { return check.ttl_s() != 0 && check.lease() == 0; }

bool HasRunOut(const InstanceRecord& record) {
  return record.expired() || std::any_of(record.checks().begin(), record.checks().end(),
                                         [](const CheckRecord& check) { return HasRunOut(check); });
}

InstanceState OwnState(const InstanceRecord& record) {
  InstanceState worst = record.reported();
  for (const CheckRecord& check : record.checks()) {
    const bool is_reported = check.ttl_s() != 0 && !HasRunOut(check);
    if (is_reported && Badness(check.state()) > Badness(worst)) worst = check.state();
  }
  return worst;
}

InstanceState TtlState(const InstanceRecord& record) {
  const bool expired = record.expired() != record.expiry_kept_back();
  return expired ? cairn::v1::INSTANCE_STATE_CRITICAL : record.reported();
}

InstanceState TrueState(const InstanceRecord& record) {
  InstanceState worst = TtlState(record);
  for (const CheckRecord& check : record.checks()) {
    if (Badness(check.state()) > Badness(worst)) worst = check.state();
  }
  return worst;
}

bool IsWorse(InstanceState a, InstanceState b) { return Badness(a) > Badness(b); }

InstanceState SetStateOf(const InstanceRecord& record) {
  const bool is_maintained =
      record.overrides().has_maintenance() || record.overrides().has_host_maintenance();
  return is_maintained ? cairn::v1::INSTANCE_STATE_CRITICAL : record.set_state();
}

bool IsDecidedByHand(const InstanceRecord& record) {
  return record.draining() || SetStateOf(record) != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
}

bool HasOldDecision(const InstanceRecord& record) {
  return (record.draining() && !record.overrides().has_drain()) ||
         (record.set_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED && !record.overrides().has_state());
}

cairn::internal::InstanceOverrides OverridesOf(const InstanceRecord& record) {
  cairn::internal::InstanceOverrides all = record.overrides();
  if (record.draining() && !all.has_drain()) all.mutable_drain()->set_reason(record.note());
  if (record.set_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED && !all.has_state())
    all.mutable_state()->set_reason(record.note());
  return all;
}

InstanceState ShownState(const InstanceRecord& record) {
  if (record.draining()) return cairn::v1::INSTANCE_STATE_DRAINING;
  if (IsDecidedByHand(record)) return SetStateOf(record);
  if (record.held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED) return record.held();
  return TrueState(record);
}

std::string EncodeInstance(const InstanceRecord& record, Revision mod_revision) {
  cairn::v1::Instance decided;
  decided.set_ttl_s(record.ttl_s());
  decided.set_remove_after_s(record.remove_after_s());
  decided.set_state(ShownState(record));
  decided.set_generation(record.generation());
  decided.set_create_revision(record.create_revision());
  decided.set_mod_revision(mod_revision.value());
  decided.set_set_state(SetStateOf(record));
  decided.set_draining(record.draining());
  decided.set_expired(record.expired());
  decided.set_note(record.note());
  if (record.has_overrides() || HasOldDecision(record)) AddDecisions(record, &decided);
  for (const CheckRecord& check : record.checks()) {
    cairn::v1::CheckStatus* status = decided.add_check_status();
    status->set_id(check.id());
    status->set_state(check.state());
    status->set_note(check.note());
  }
  decided.set_held(record.held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED);
  std::string bytes = record.spec();
  decided.AppendToString(&bytes);
  return bytes;
}

}  // namespace cairn::storage
