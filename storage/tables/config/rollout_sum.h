// What members said of a rollout, added up. A client that rejected it, or vanished with it, at one member and
// then at another is in the totals of both, and counted once: as rejected, where it has done both.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_
#define CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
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
    for (const std::string& rejection : totals.rejections()) {
      const bool told = std::find(rejections_.begin(), rejections_.end(), rejection) != rejections_.end();
      if (!told && rejections_.size() < config_limits::kRejectionsKept) rejections_.push_back(rejection);
    }
    for (const cairn::v1::RolloutCanary& canary : totals.canaries()) {
      if (canaries_.size() < config_limits::kCanariesShown)
        canaries_.emplace(canary.namespace_(), canary.id());
    }
    AddLosses(totals);
    AddUnhealthy(totals);
  }

  uint32_t selected() const { return selected_; }
  uint32_t applied() const { return applied_; }
  uint32_t rejected() const { return rejected_; }
  uint32_t gone() const { return gone_; }

  uint32_t lost() const { return lost_; }
  uint32_t unhealthy() const { return unhealthy_; }
  // The instances that have been healthy on the target.
  uint32_t instances() const { return instances_; }
  uint32_t unanswered() const { return unanswered_; }
  // The ids of a few lost clients, and of a few unhealthy instances.
  const std::set<std::string>& lost_ids() const { return lost_ids_; }
  const std::set<std::string>& unhealthy_ids() const { return unhealthy_ids_; }
  // The selected and the lost clients together.
  uint32_t reached() const { return selected_ + lost_ - std::min(lost_selected_, lost_); }
  bool HasReturned(uint64_t run) const { return returned_.contains(run); }
  bool IsLost(uint64_t client) const { return lost_by_.contains(client); }
  bool IsUndecided(const cairn::internal::ConfigDeparture& departure) const {
    return !HasReturned(departure.run()) && !IsCounted(departure);
  }
  bool HasCrashed(uint64_t run) const { return crashed_runs_.contains(run); }
  // True if the leader's lists would not change by this run's loss.
  bool IsCounted(const cairn::internal::ConfigDeparture& departure) const {
    const uint64_t client = departure.client(), run = departure.run();
    if (departure.has_attempt()) return HasCrashed(run);
    return IsLost(client) && (!departure.again() || lost_runs_.contains(run) ||
                              lost_twice_.contains(client) || EarlierFailures(client) > 1);
  }
  // Counts the client's crashes without the target, until it recovers. A critical instance counts as two.
  int EarlierFailures(uint64_t client) const {
    int failures = 0;
    for (auto [entry, last] = failing_.equal_range(client); entry != last; ++entry) {
      if (!HasReturned(entry->second)) failures += entry->second == client ? 2 : 1;
    }
    return failures;
  }
  // By run.
  const std::map<uint64_t, cairn::internal::ConfigDeparture>& departures() const { return departures_; }
  // The number of clients that have left, and are neither back nor lost.
  uint32_t undecided() const {
    return static_cast<uint32_t>(std::ranges::count_if(departures_, [this](const auto& one) {
      return IsUndecided(one.second) &&
             one.second.attempt() != cairn::internal::ConfigDeparture::START_WITHOUT;
    }));
  }
  // Counts everything that could speak against a promotion.
  uint32_t faults() const { return rejected_ + lost_ + unhealthy_ + undecided(); }

  template <typename Rollout>  // cairn::v1::Rollout, ConfigRolloutRecord
  void FillIn(Rollout* rollout) const {
    rollout->set_selected(selected_);
    rollout->set_applied(applied_);
    rollout->set_rejected(rejected_);
    rollout->set_gone(gone_);
    rollout->mutable_rejections()->Assign(rejections_.begin(), rejections_.end());
    rollout->set_lost(lost_);
    rollout->mutable_lost_clients()->Assign(lost_ids_.begin(), lost_ids_.end());
    rollout->set_unhealthy(unhealthy_);
    rollout->mutable_unhealthy_instances()->Assign(unhealthy_ids_.begin(), unhealthy_ids_.end());
  }

  template <typename Rollout>
  void FillInCanaries(Rollout* rollout) const {
    for (const auto& [name_space, id] : canaries_) {
      cairn::v1::RolloutCanary* canary = rollout->add_canaries();
      canary->set_namespace_(name_space);
      canary->set_id(id);
    }
  }

 private:
  static void AddId(const std::string& id, std::set<std::string>* ids) {
    if (!id.empty() && ids->size() < config_limits::kIdsKept) ids->insert(id);
  }

  void AddLosses(const cairn::internal::ConfigTotals& totals) {
    for (const auto* departures : {&totals.departures(), &totals.progress().departures()}) {
      for (const auto& departure : *departures) departures_.emplace(departure.run(), departure);
    }
    for (const auto& each : totals.failing()) failing_.emplace(each.client(), each.run());
    for (const auto& crash : totals.progress().crashes()) crashed_runs_.insert(crash.run());
    unanswered_ += totals.unanswered();
    returned_.insert(totals.returned().begin(), totals.returned().end());
    lost_selected_ += totals.lost_selected();
    lost_ += totals.progress().earlier_lost() + static_cast<uint32_t>(totals.progress().lost_size());
    for (const auto& lost : totals.progress().lost()) {
      lost_by_.insert(lost.client());
      lost_runs_.insert(lost.run());
      if (lost.second_run() != 0) lost_twice_.insert(lost.client());
      AddId(lost.id(), &lost_ids_);
    }
  }

  void AddUnhealthy(const cairn::internal::ConfigTotals& totals) {
    instances_ += totals.instances();
    uint32_t known = 0;
    for (const uint64_t client : totals.unhealthy_by()) known += !unhealthy_by_.insert(client).second;
    instances_ -= std::min(known, instances_);
    unhealthy_ += totals.unhealthy() - std::min(known, totals.unhealthy());
    for (const std::string& id : totals.unhealthy_ids()) AddId(id, &unhealthy_ids_);
  }

  uint32_t selected_ = 0;
  uint32_t applied_ = 0;
  uint32_t rejected_ = 0;
  uint32_t gone_ = 0;
  std::set<uint64_t> rejected_by_;
  std::set<uint64_t> gone_by_;
  std::vector<std::string> rejections_;
  std::set<std::pair<std::string, std::string>> canaries_;  // the namespace and the id

  uint32_t lost_ = 0;
  uint32_t lost_selected_ = 0;
  uint32_t unhealthy_ = 0;
  uint32_t instances_ = 0;
  uint32_t unanswered_ = 0;
  std::map<uint64_t, cairn::internal::ConfigDeparture> departures_;
  std::multimap<uint64_t, uint64_t> failing_;
  std::set<uint64_t> lost_runs_;
  std::set<uint64_t> crashed_runs_;
  std::set<uint64_t> lost_twice_;
  std::set<uint64_t> returned_;
  std::set<uint64_t> lost_by_;
  std::set<uint64_t> unhealthy_by_;
  std::set<std::string> lost_ids_;
  std::set<std::string> unhealthy_ids_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_ROLLOUT_SUM_H_
