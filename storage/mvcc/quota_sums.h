// Connects the quotas of the auth table to the keys that they cover.
//
// Thread safety: none; belongs to the store's thread.
// Survives a crash: nothing. A store counts again when it opens.
#ifndef CAIRN_STORAGE_MVCC_QUOTA_SUMS_H_
#define CAIRN_STORAGE_MVCC_QUOTA_SUMS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/internal/command.pb.h"
#include "storage/auth/auth_table.h"
#include "storage/mvcc/key_spaces.h"
#include "storage/mvcc/quota_use.h"
#include "storage/mvcc/work_budget.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {

class QuotaSums {
 public:
  QuotaSums(const AuthTable& table, KeySpaces& keys) : table_(table), keys_(keys) {}

  bool is_outdated() const { return version_ != table_.quotas_version(); }
  // Takes over the table's quotas. Count() must follow.
  void Update();
  // Counts the existing keys of new quotas. Returns true if some are left.
  bool Count(WorkBudget* budget);

  std::vector<QuotaUse> All() const;
  QuotaCharges ChargesOf(const internal::Command& command, const TableCommand* table) const;
  // As Store::QuotaWithHistory().
  const QuotaUse* WithHistory(const internal::Command& command, const TableCommand* table,
                              HistorySize least) const;

 private:
  const AuthTable& table_;
  KeySpaces& keys_;
  uint64_t version_ = 0;
  std::map<std::string, std::shared_ptr<QuotaUse>> uses_;  // by the row's key
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_QUOTA_SUMS_H_
