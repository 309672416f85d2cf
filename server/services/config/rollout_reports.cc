#include "server/services/config/rollout_reports.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "server/services/config/limits.h"
#include "xxhash.h"

namespace cairn::server {

namespace {

bool IsRollout(const ConfigNamespace& name_space, int64_t rollout) {
  return name_space.rolling_out() && name_space.head.rollout().id() == rollout;
}

}  // namespace

// The key is the namespace, then a space and the user in hexadecimal digits if there is one, then NUL and the
// id.
std::string ConfigClientKey(std::string_view name_space, std::string_view client_id, std::string_view user) {
  std::string key(name_space);
  if (!user.empty()) key.append(" ").append(absl::BytesToHexString(ToAbsl(user)));
  key.push_back('\0');
  return key.append(client_id);
}

uint64_t ConfigClientHash(std::string_view client_key) {
  return XXH3_64bits(client_key.data(), client_key.size());
}

void RolloutReports::Take(const std::string& key, const cairn::v1::ReportConfigRequest& request,
                          const ConfigView& has, const std::vector<ConfigChain::Given>& given) {
  const uint64_t client = ConfigClientHash(key);
  const uint64_t version = XXH3_64bits(request.version().data(), request.version().size());
  for (const ConfigChain::Given& each : given) {
    if (!has.Has(each.target)) continue;
    Reports& reports = reports_[each.rollout];
    reports.target = each.target;
    reports.left.erase(client);
    const auto applied = reports.applied.find(client);
    if (!request.rejected()) {
      reports.rejections.erase(key);
      if (applied == reports.applied.end() && reports.applied.size() < config_limits::kAppliedRemembered) {
        reports.applied.emplace(client, version);
      }
      continue;
    }
    if (applied != reports.applied.end()) {
      if (applied->second != version) continue;
      reports.applied.erase(applied);  // it found out late
    }
    if (reports.rejections.size() < config_limits::kRejectionsRemembered ||
        reports.rejections.contains(key)) {
      reports.rejections[key] = request.reason();
    }
  }
}

void RolloutReports::Leave(const std::string& key, const ConfigView& has,
                           const std::vector<ConfigChain::Given>& given, absl::Duration now) {
  for (const ConfigChain::Given& each : given) {
    const ConfigNamespace* rolling_out = catalog_.Find(each.target.name_space);
    if (!has.Has(each.target) || rolling_out == nullptr || !IsRollout(*rolling_out, each.rollout)) continue;
    Reports& reports = reports_[each.rollout];
    reports.target = each.target;
    const uint64_t client = ConfigClientHash(key);
    if (reports.applied.contains(client) || reports.rejections.contains(key)) {
      continue;
    }
    const uint32_t step = rolling_out->head.rollout().step();
    if (std::exchange(reports.step, step) != step) reports.left.clear();
    if (reports.left.size() < config_limits::kGoneRemembered) reports.left.emplace(client, now);
  }
}

void RolloutReports::TakeBack(const std::string& key, const std::string& version) {
  if (reports_.empty()) return;
  const uint64_t client = ConfigClientHash(key);
  for (auto& [rollout, reports] : reports_) reports.left.erase(client);
  const auto releases = ConfigChain::ParseVersion(version);
  if (!releases.has_value()) return;
  for (auto& [rollout, reports] : reports_) {
    if (std::find(releases->begin(), releases->end(), reports.target) == releases->end()) continue;
    reports.rejections.erase(key);
  }
}

void RolloutReports::ForgetEnded() {
  std::erase_if(reports_, [&](const auto& entry) {
    const ConfigNamespace* name_space = catalog_.Find(entry.second.target.name_space);
    return name_space == nullptr || !IsRollout(*name_space, entry.first);
  });
}

bool RolloutReports::HasApplied(int64_t rollout, uint64_t client) const {
  const auto reports = reports_.find(rollout);
  return reports != reports_.end() && reports->second.applied.contains(client);
}

RolloutReports::Rejections RolloutReports::RejectionsOf(int64_t rollout) const {
  const auto reports = reports_.find(rollout);
  return reports == reports_.end() ? Rejections() : reports->second.rejections;
}

const RolloutReports::Left* RolloutReports::LeftOf(int64_t rollout, uint32_t step) const {
  const auto reports = reports_.find(rollout);
  return reports == reports_.end() || reports->second.step != step ? nullptr : &reports->second.left;
}

// --- Adding up ---

RolloutCount::RolloutCount(const RolloutReports& reports, const ConfigNamespace& rolling_out)
    : rolling_out_(rolling_out.name),
      rejections_(reports.RejectionsOf(rolling_out.head.rollout().id())),
      left_(reports.LeftOf(rolling_out.head.rollout().id(), rolling_out.head.rollout().step())) {}

void RolloutCount::Add(const std::string& key, cairn::v1::ConfigClientState state,
                       const std::string& reason) {
  if (state == cairn::v1::CONFIG_CLIENT_STATE_REJECTED) {
    rejections_.emplace(key, reason);
    return;
  }
  // One that is back, and has not said anything else, rejects it still.
  if (!rejections_.empty() && rejections_.contains(key)) return;
  ++others_;
  if (state == cairn::v1::CONFIG_CLIENT_STATE_APPLIED) ++applied_;
}

void RolloutCount::FillIn(absl::Duration now, internal::ConfigTotals* totals) const {
  const auto rejected = static_cast<uint32_t>(rejections_.size());
  totals->set_selected(others_ + rejected);
  totals->set_applied(applied_);
  totals->set_rejected(rejected);
  for (const auto& [client, reason] : rejections_) {
    const std::string_view key = client;
    const size_t end = key.find('\0');
    const std::string_view from = key.substr(0, std::min(end, key.find(' ')));
    const std::string_view id = key.substr(end + 1);
    if (static_cast<size_t>(totals->rejected_by_size()) >= config_limits::kRejectionsRemembered) break;
    totals->add_rejected_by(ConfigClientHash(key));
    if (totals->rejections_size() >= 3) continue;
    totals->add_rejections(from == rolling_out_
                               ? absl::StrCat(std::string(id), ": ", reason)
                               : absl::StrCat(std::string(id), " of ", std::string(from), ": ", reason));
  }
  if (left_ == nullptr) return;
  uint32_t gone = 0;
  for (const auto& [client, since] : *left_) {
    if (back_.contains(client)) continue;
    const bool counts = now - since >= config_limits::kTakenForGone;
    if (counts) ++gone;
    auto* names = counts ? totals->mutable_gone_by() : totals->mutable_leaving();
    if (static_cast<size_t>(names->size()) < config_limits::kGoneNamed) names->Add(client);
  }
  totals->set_gone(gone);
  totals->set_selected(totals->selected() + gone);
}

}  // namespace cairn::server
