// What members said of a rollout, added up. A client that rejected it, or vanished with it, at one member and
// then at another is in the totals of both, and counted once: as rejected, where it has done both.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_
#define CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "proto/internal/config.pb.h"
#include "storage/tables/config/limits.h"

namespace cairn::storage {

class RolloutSum {
 public:
  void Add(const cairn::internal::ConfigTotals& totals) {
    uint32_t rejected_known = 0;
    for (const uint64_t client : totals.rejected_by()) {
      if (!rejected_by_.insert(client).second) {
        ++rejected_known;
      } else if (gone_by_.erase(client) > 0 && gone_ > 0) {
        --gone_;
        --selected_;
      }
    }
    uint32_t gone_known = 0;
    for (const uint64_t client : totals.gone_by()) {
      gone_known += rejected_by_.contains(client) || !gone_by_.insert(client).second;
    }
    selected_ += totals.selected() - std::min(rejected_known + gone_known, totals.selected());
    applied_ += totals.applied();
    rejected_ += totals.rejected() - std::min(rejected_known, totals.rejected());
    gone_ += totals.gone() - std::min(gone_known, totals.gone());
    leaving_ = leaving_ || totals.leaving_size() > 0;
    for (const std::string& rejection : totals.rejections()) {
      const bool told = std::find(rejections_.begin(), rejections_.end(), rejection) != rejections_.end();
      if (!told && rejections_.size() < config_limits::kRejectionsKept) rejections_.push_back(rejection);
    }
  }

  uint32_t selected() const { return selected_; }
  uint32_t applied() const { return applied_; }
  uint32_t rejected() const { return rejected_; }
  uint32_t gone() const { return gone_; }
  // Whether there are some who have just left, and may come back.
  bool leaving() const { return leaving_; }
  // A few of those who rejected it, and why.
  const std::vector<std::string>& rejections() const { return rejections_; }

  template <typename Rollout>  // cairn::v1::Rollout, ConfigRolloutRecord
  void FillIn(Rollout* rollout) const {
    rollout->set_selected(selected_);
    rollout->set_applied(applied_);
    rollout->set_rejected(rejected_);
    rollout->set_gone(gone_);
    rollout->mutable_rejections()->Assign(rejections_.begin(), rejections_.end());
  }

 private:
  uint32_t selected_ = 0;
  uint32_t applied_ = 0;
  uint32_t rejected_ = 0;
  uint32_t gone_ = 0;
  bool leaving_ = false;
  std::set<uint64_t> rejected_by_;
  std::set<uint64_t> gone_by_;
  std::vector<std::string> rejections_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_
