#include "storage/tables/config/config_tables.h"

#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "common/check.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::storage {

using cairn::internal::ConfigDraftItem;
using cairn::internal::ConfigDraftRecord;
using cairn::internal::ConfigHead;
using cairn::internal::ConfigLeftover;
using cairn::internal::ConfigReleaseRecord;
using cairn::internal::ConfigTotals;

namespace {

template <typename Record>
Record Parse(const TableValue& value) {
  Record record;
  CAIRN_CHECK(record.ParseFromString(*value.bytes)) << "a stored record of a configuration does not parse";
  return record;
}

template <typename Record>
std::optional<Record> Find(TableTxn* txn, const std::string& key, int64_t* mod_revision = nullptr) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
  if (!value.has_value()) return std::nullopt;
  if (mod_revision != nullptr) *mod_revision = value->mod_revision.value();
  return Parse<Record>(*value);
}

void Store(TableTxn* txn, const std::string& key, const google::protobuf::MessageLite& record) {
  txn->Put(Space::kSystem, key, record.SerializeAsString(), 0);
}

Owned OwnedDraft(const ConfigDraftRecord& draft) {
  return {draft.owner(), HoldingsOfDraft(draft.edits(), draft.bytes())};
}

}  // namespace

std::optional<ConfigHead> ConfigTables::HeadOf(std::string_view name_space) const {
  return Find<ConfigHead>(txn_, ConfigHeadKey(name_space));
}

void ConfigTables::PutHead(const ConfigHead& head) { Store(txn_, ConfigHeadKey(name_space_), head); }

void ConfigTables::DeleteHead() { txn_->Delete(Space::kSystem, ConfigHeadKey(name_space_)); }

std::optional<ConfigReleaseRecord> ConfigTables::ReleaseOf(std::string_view name_space,
                                                           uint64_t number) const {
  return Find<ConfigReleaseRecord>(txn_, ConfigReleaseKey(name_space, number));
}

void ConfigTables::VisitReleases(const std::function<bool(ConfigReleaseRecord release)>& visit) const {
  txn_->Visit(
      Space::kSystem, ConfigReleasePrefix(name_space_),
      [&](std::string_view, const TableValue& value) { return visit(Parse<ConfigReleaseRecord>(value)); });
}

void ConfigTables::PutRelease(const ConfigReleaseRecord& release) {
  Store(txn_, ConfigReleaseKey(name_space_, release.number()), release);
}

void ConfigTables::DeleteRelease(uint64_t number) {
  txn_->Delete(Space::kSystem, ConfigReleaseKey(name_space_, number));
}

std::shared_ptr<const std::string> ConfigTables::Part(uint64_t id) const {
  const std::optional<TableValue> part = txn_->Get(Space::kSystem, ConfigPartKey(name_space_, id));
  CAIRN_CHECK(part.has_value()) << "a release lists part " << id << ", which is not there";
  return part->bytes;
}

void ConfigTables::PutPart(uint64_t id, const std::string& part) {
  txn_->Put(Space::kSystem, ConfigPartKey(name_space_, id), part, 0);
}

void ConfigTables::DeletePart(uint64_t id) { txn_->Delete(Space::kSystem, ConfigPartKey(name_space_, id)); }

// --- Drafts ---

std::optional<ConfigDraftRecord> ConfigTables::Draft(std::string_view draft, int64_t* mod_revision) const {
  return Find<ConfigDraftRecord>(txn_, ConfigDraftKey(name_space_, draft), mod_revision);
}

std::vector<std::string> ConfigTables::DraftNames() const {
  std::vector<std::string> drafts;
  const std::string prefix = ConfigDraftPrefix(name_space_);
  txn_->VisitKeys(Space::kSystem, prefix, [&](std::string_view key) {
    drafts.emplace_back(key.substr(prefix.size()));
    return true;
  });
  return drafts;
}

void ConfigTables::PutDraft(std::string_view draft, const ConfigDraftRecord& record) {
  CountChange(OwnedDraft(Draft(draft).value_or(ConfigDraftRecord())), OwnedDraft(record), txn_);
  Store(txn_, ConfigDraftKey(name_space_, draft), record);
}

void ConfigTables::DeleteDraft(std::string_view draft) {
  DeleteDraftItems(draft);
  DeleteDraftRecord(draft);
}

void ConfigTables::DeleteDraftRecord(std::string_view draft) {
  CountChange(OwnedDraft(Draft(draft).value_or(ConfigDraftRecord())), {}, txn_);
  txn_->Delete(Space::kSystem, ConfigDraftKey(name_space_, draft));
}

std::optional<ConfigDraftItem> ConfigTables::DraftItem(std::string_view draft, std::string_view key) const {
  return Find<ConfigDraftItem>(txn_, ConfigDraftItemKey(name_space_, draft, key));
}

void ConfigTables::PutDraftItem(std::string_view draft, std::string_view key, const ConfigDraftItem& item) {
  Store(txn_, ConfigDraftItemKey(name_space_, draft, key), item);
}

void ConfigTables::VisitDraftItems(
    std::string_view draft,
    const std::function<void(std::string_view key, ConfigDraftItem item)>& visit) const {
  const std::string prefix = ConfigDraftItemKey(name_space_, draft, {});
  txn_->Visit(Space::kSystem, prefix, [&](std::string_view key, const TableValue& value) {
    visit(key.substr(prefix.size()), Parse<ConfigDraftItem>(value));
    return true;
  });
}

void ConfigTables::DeleteDraftItems(std::string_view draft) {
  DeleteAll(ConfigDraftItemKey(name_space_, draft, {}));
}

// --- Totals, pins, children ---

void ConfigTables::PutTotals(const ConfigTotals& totals) {
  Store(txn_, ConfigTotalsKey(name_space_, totals.member_id()), totals);
}

void ConfigTables::VisitTotals(const std::function<void(const ConfigTotals& totals)>& visit) const {
  txn_->Visit(Space::kSystem, ConfigTotalsPrefix(name_space_),
              [&](std::string_view, const TableValue& value) {
                visit(Parse<ConfigTotals>(value));
                return true;
              });
}

void ConfigTables::DeleteTotals() {
  DeleteAll(ConfigTotalsPrefix(name_space_));
  if (Canaries().has_value()) txn_->Delete(Space::kSystem, ConfigCanariesKey(name_space_));
}

std::optional<internal::ConfigCanaries> ConfigTables::Canaries() const {
  return Find<internal::ConfigCanaries>(txn_, ConfigCanariesKey(name_space_));
}

void ConfigTables::PutCanaries(const internal::ConfigCanaries& canaries) {
  Store(txn_, ConfigCanariesKey(name_space_), canaries);
}

void ConfigTables::PutPin(const cairn::v1::ConfigParent& parent) {
  txn_->Put(Space::kSystem, ConfigPinKey(parent.namespace_(), parent.release(), name_space_), {}, 0);
}

void ConfigTables::DeletePin(const cairn::v1::ConfigParent& parent) {
  txn_->Delete(Space::kSystem, ConfigPinKey(parent.namespace_(), parent.release(), name_space_));
}

uint64_t ConfigTables::OldestPinned() const {
  uint64_t oldest = std::numeric_limits<uint64_t>::max();
  txn_->VisitKeys(Space::kSystem, ConfigPinPrefix(name_space_), [&](std::string_view key) {
    oldest = PinnedRelease(name_space_, key);
    return false;  // they are in order
  });
  return oldest;
}

void ConfigTables::PutChild(std::string_view parent) {
  txn_->Put(Space::kSystem, ConfigChildKey(parent, name_space_), {}, 0);
}

void ConfigTables::DeleteChild(std::string_view parent) {
  txn_->Delete(Space::kSystem, ConfigChildKey(parent, name_space_));
}

bool ConfigTables::HasChildren() const {
  bool any = false;
  txn_->VisitKeys(Space::kSystem, ConfigChildPrefix(name_space_), [&](std::string_view) {
    any = true;
    return false;
  });
  return any;
}

// --- What is left of an earlier life ---

std::optional<ConfigLeftover> ConfigTables::Leftover() const {
  return Find<ConfigLeftover>(txn_, ConfigLeftoverKey(name_space_));
}

void ConfigTables::PutLeftover(const ConfigLeftover& leftover) {
  Store(txn_, ConfigLeftoverKey(name_space_), leftover);
}

void ConfigTables::DeleteLeftover() { txn_->Delete(Space::kSystem, ConfigLeftoverKey(name_space_)); }

// --- Protections ---

bool ConfigTables::HasProtection() const {
  return txn_->Get(Space::kSystem, ConfigProtectionKey(name_space_)).has_value();
}

void ConfigTables::PutProtection(const cairn::v1::ConfigProtection& protection) {
  Store(txn_, ConfigProtectionKey(name_space_), protection);
  RaiseProtectionsRevision();
}

void ConfigTables::DeleteProtection() {
  const bool is_last = CountProtections() == 1;
  txn_->Delete(Space::kSystem, ConfigProtectionKey(name_space_));
  if (!is_last) return RaiseProtectionsRevision();
  txn_->Delete(Space::kSystem, kConfigProtectionsRevision);
}

size_t ConfigTables::CountProtections() const {
  size_t count = 0;
  txn_->VisitKeys(Space::kSystem, kConfigProtections, [&count](std::string_view) {
    ++count;
    return true;
  });
  return count;
}

int64_t ConfigTables::ProtectionsRevision() const {
  const std::optional<TableValue> value = txn_->Get(Space::kSystem, kConfigProtectionsRevision);
  return value.has_value() ? value->mod_revision.value() : 0;
}

void ConfigTables::RaiseProtectionsRevision() {
  if (ProtectionsRevision() != revision()) txn_->Put(Space::kSystem, kConfigProtectionsRevision, {}, 0);
}

internal::ConfigEmergencies ConfigTables::Emergencies() const {
  return Find<internal::ConfigEmergencies>(txn_, std::string(kConfigEmergencies))
      .value_or(internal::ConfigEmergencies());
}

void ConfigTables::PutEmergencies(const internal::ConfigEmergencies& emergencies) {
  Store(txn_, std::string(kConfigEmergencies), emergencies);
}

internal::ConfigCommits ConfigTables::Commits() const {
  return Find<internal::ConfigCommits>(txn_, std::string(kConfigCommits)).value_or(internal::ConfigCommits());
}

void ConfigTables::PutCommits(const internal::ConfigCommits& commits) {
  Store(txn_, std::string(kConfigCommits), commits);
}

void ConfigTables::ChangeFolderRights(const cairn::v1::FolderRights& change) {
  const std::string key = FolderRightsKey(change.folder());
  const std::optional<cairn::v1::FolderRights> old = Find<cairn::v1::FolderRights>(txn_, key);
  std::set<uint64_t> hashes(change.hashes().begin(), change.hashes().end());
  if (old.has_value()) hashes.insert(old->hashes().begin(), old->hashes().end());
  for (const uint64_t hash : change.removed()) hashes.erase(hash);
  cairn::v1::FolderRights rights;
  rights.set_folder(change.folder());
  rights.mutable_hashes()->Add(hashes.begin(), hashes.end());
  if (!hashes.empty()) {
    Store(txn_, key, rights);
  } else if (old.has_value()) {
    txn_->Delete(Space::kSystem, key);
  }
}

void ConfigTables::DeleteAll(const std::string& prefix) {
  std::vector<std::string> keys;
  txn_->VisitKeys(Space::kSystem, prefix, [&](std::string_view key) {
    keys.emplace_back(key);
    return true;
  });
  for (const std::string& key : keys) txn_->Delete(Space::kSystem, key);
}

}  // namespace cairn::storage
