#include "storage/mvcc/quota_sums.h"

#include <algorithm>
#include <set>
#include <utility>

#include "storage/ports/growth.h"
#include "storage/tables/all/all_tables.h"

namespace cairn::storage {
namespace {

void GrowthOfPut(const etcdserverpb::PutRequest& put, GrowthVisitor visit) {
  visit(put.ignore_value() ? Growth{Space::kEtcd, put.key(), 0} : Growth::Put(put.key(), put.value().size()));
}

void GrowthOfTxn(const etcdserverpb::TxnRequest& txn, GrowthVisitor visit) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) GrowthOfPut(op.request_put(), visit);
      if (op.has_request_txn()) GrowthOfTxn(op.request_txn(), visit);
    }
  }
}

void GrowthOfCommand(const internal::Command& command, const TableCommand* table, GrowthVisitor visit) {
  if (command.has_put()) return GrowthOfPut(command.put(), visit);
  if (command.has_txn()) return GrowthOfTxn(command.txn(), visit);
  if (table != nullptr) table->VisitGrowth(visit);
}

}  // namespace

void QuotaSums::Update() {
  version_ = table_.quotas_version();
  std::set<std::shared_ptr<QuotaUse>> removed;
  std::erase_if(uses_, [&](const auto& row) {
    return !table_.quotas().contains(row.first) && removed.insert(row.second).second;
  });
  std::map<Space, std::vector<PrefixSums::Tracked>> added;
  for (const auto& [key, quota] : table_.quotas()) {
    std::shared_ptr<QuotaUse>& use = uses_[key];
    if (use == nullptr) {
      use = std::make_shared<QuotaUse>(QuotaUse{quota});
      QuotaScope scope = ScopeOf(quota);
      if (scope.keys.has_value()) added[Space::kEtcd].push_back({*scope.keys, use});
      for (std::string& prefix : scope.prefixes) added[Space::kSystem].push_back({std::move(prefix), use});
    }
    use->quota.set_bytes(quota.bytes());
  }
  for (const Space space : {Space::kEtcd, Space::kSystem})
    keys_.of(space).sums().Change(removed, std::move(added[space]));
}

bool QuotaSums::Count(WorkBudget* budget) {
  return keys_.of(Space::kSystem).CountPrefixes(budget) || keys_.of(Space::kEtcd).CountPrefixes(budget);
}

std::vector<QuotaUse> QuotaSums::All() const {
  std::vector<QuotaUse> all;
  all.reserve(uses_.size());
  for (const auto& [key, use] : uses_) all.push_back(*use);
  return all;
}

QuotaCharges QuotaSums::ChargesOf(const internal::Command& command, const TableCommand* table) const {
  QuotaCharges charges;
  GrowthOfCommand(command, table, [&](const Growth& growth) {
    KeyIndex& index = keys_.of(growth.space);
    const PrefixSums::Tracked* innermost = index.sums().Find(growth.key);
    if (innermost == nullptr) return;
    const KeyRecord* record = growth.replaces ? index.Find(growth.key) : nullptr;
    const uint64_t freed = record == nullptr ? 0 : QuotaBytesOf(*record, record->newest());
    if (growth.bytes <= freed) return;
    for (const PrefixSums::Tracked* one = innermost; one != nullptr; one = one->outer) {
      const auto known = std::ranges::find(charges, one->use, &QuotaCharge::use);
      (known == charges.end() ? charges.emplace_back(QuotaCharge{one->use}) : *known).bytes +=
          growth.bytes - freed;
    }
  });
  return charges;
}

const QuotaUse* QuotaSums::WithHistory(const internal::Command& command, const TableCommand* table,
                                       HistorySize least) const {
  const QuotaUse* found = nullptr;
  GrowthOfCommand(command, table, [&](const Growth& growth) {
    const PrefixSums& sums = keys_.of(growth.space).sums();
    const PrefixSums::Tracked* innermost = sums.Find(growth.key);
    if (innermost == nullptr) return;
    const HistorySize own = sums.OwnHistory(*innermost);
    if (own.disk >= least.disk || own.memory >= least.memory) found = innermost->use.get();
  });
  return found;
}

}  // namespace cairn::storage
