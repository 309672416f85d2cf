// Typed access to the records of one namespace, for the rules while a command is applied.
//
// Thread safety: none; the store's thread, during one call of Apply.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_CONFIG_TABLES_H_
#define CAIRN_STORAGE_TABLES_CONFIG_CONFIG_TABLES_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/internal/config.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/shared/holdings.h"

namespace cairn::storage {

inline Holdings HoldingsOfDraft(uint64_t edits, uint64_t bytes) {
  return {.drafts = 1, .bytes = static_cast<int64_t>((edits + 1) * kPutOverhead + bytes)};
}

class ConfigTables {
 public:
  // `txn` is borrowed.
  ConfigTables(std::string name_space, TableTxn* txn) : name_space_(std::move(name_space)), txn_(txn) {}

  const std::string& name_space() const { return name_space_; }
  int64_t revision() const { return txn_->revision().value(); }
  Level level() const { return txn_->level(); }

  // Nullopt: there is none.
  std::optional<cairn::internal::ConfigHead> Head() const { return HeadOf(name_space_); }
  std::optional<cairn::internal::ConfigHead> HeadOf(std::string_view name_space) const;
  void PutHead(const cairn::internal::ConfigHead& head);
  void DeleteHead();

  std::optional<cairn::internal::ConfigReleaseRecord> Release(uint64_t number) const {
    return ReleaseOf(name_space_, number);
  }
  std::optional<cairn::internal::ConfigReleaseRecord> ReleaseOf(std::string_view name_space,
                                                                uint64_t number) const;
  // By number, until `visit` answers false; also of those that a deletion left over.
  void VisitReleases(const std::function<bool(cairn::internal::ConfigReleaseRecord release)>& visit) const;
  void PutRelease(const cairn::internal::ConfigReleaseRecord& release);
  void DeleteRelease(uint64_t number);

  // It is there: a release or draft that is there lists it.
  // Parts are serialized.
  std::shared_ptr<const std::string> Part(uint64_t id) const;
  void PutPart(uint64_t id, const std::string& part);
  void DeletePart(uint64_t id);

  std::optional<cairn::internal::ConfigDraftRecord> Draft(std::string_view draft,
                                                          int64_t* mod_revision = nullptr) const;
  std::vector<std::string> DraftNames() const;
  void PutDraft(std::string_view draft, const cairn::internal::ConfigDraftRecord& record);
  // With all its edits.
  void DeleteDraft(std::string_view draft);
  void DeleteDraftRecord(std::string_view draft);
  std::optional<cairn::internal::ConfigDraftItem> DraftItem(std::string_view draft,
                                                            std::string_view key) const;
  void PutDraftItem(std::string_view draft, std::string_view key,
                    const cairn::internal::ConfigDraftItem& item);
  // By key; the schema's, if there is one, comes first, under the empty key.
  void VisitDraftItems(
      std::string_view draft,
      const std::function<void(std::string_view key, cairn::internal::ConfigDraftItem item)>& visit) const;
  void DeleteDraftItems(std::string_view draft);

  void PutTotals(const cairn::internal::ConfigTotals& totals);
  void VisitTotals(const std::function<void(const cairn::internal::ConfigTotals& totals)>& visit) const;
  // Deletes the canaries too.
  void DeleteTotals();
  std::optional<cairn::internal::ConfigCanaries> Canaries() const;
  void PutCanaries(const cairn::internal::ConfigCanaries& canaries);

  // This namespace has pinned a parent's release, or has no longer.
  void PutPin(const cairn::v1::ConfigParent& parent);
  void DeletePin(const cairn::v1::ConfigParent& parent);
  // The oldest release of this namespace that a child has pinned; the highest number there is: none.
  uint64_t OldestPinned() const;

  // This namespace depends on that one, or does no longer.
  void PutChild(std::string_view parent);
  void DeleteChild(std::string_view parent);
  // Others depend on this one.
  bool HasChildren() const;

  // Nullopt: nothing is left of an earlier life.
  std::optional<cairn::internal::ConfigLeftover> Leftover() const;
  void PutLeftover(const cairn::internal::ConfigLeftover& leftover);
  void DeleteLeftover();

  // For these three, name_space() is the protection's scope.
  bool HasProtection() const;
  void PutProtection(const cairn::v1::ConfigProtection& protection);
  void DeleteProtection();
  size_t CountProtections() const;
  // Changes with each protection and with each namespace's parents. It is 0 while there is no protection.
  int64_t ProtectionsRevision() const;
  void RaiseProtectionsRevision();
  cairn::internal::ConfigEmergencies Emergencies() const;
  void PutEmergencies(const cairn::internal::ConfigEmergencies& emergencies);

  cairn::internal::ConfigCommits Commits() const;
  void PutCommits(const cairn::internal::ConfigCommits& commits);
  void ChangeFolderRights(const cairn::v1::FolderRights& change);

 private:
  void DeleteAll(const std::string& prefix);

  const std::string name_space_;
  TableTxn* const txn_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_CONFIG_TABLES_H_
