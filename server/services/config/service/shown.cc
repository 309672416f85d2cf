#include "server/services/config/service/shown.h"

#include <algorithm>
#include <vector>

#include "server/services/config/rollout/canaries.h"
#include "server/services/config/rollout/plan.h"
#include "storage/tables/config/limits.h"
#include "storage/tables/config/rollout_sum.h"

namespace cairn::server {

using internal::ConfigHead;
using internal::ConfigReleaseRecord;

namespace {

void ShowClock(const internal::ConfigRolloutRecord& record, const internal::ConfigRolloutProgress& progress,
               v1::Rollout* shown) {
  const uint32_t bake_s = shown->plan().bake_s();
  const bool is_noted = progress.serial() > 0 && progress.step() == record.step();
  if (is_noted && !progress.concern().empty()) shown->set_concern(progress.concern());
  if (bake_s == 0) return;
  shown->set_next_step_in_s(bake_s);
  shown->set_wait(v1::ROLLOUT_WAIT_MEMBER);
  if (is_noted) {
    shown->set_next_step_in_s(bake_s - std::min(static_cast<uint32_t>(progress.baked_ms() / 1000), bake_s));
    shown->set_wait(progress.wait());
    shown->set_clock_restarts(progress.clock_restarts());
  }
  // The leader notes these changes only with its next look.
  if (shown->wait() == v1::ROLLOUT_WAIT_PAUSED) shown->clear_wait();
  if (shown->wait() == v1::ROLLOUT_WAIT_NO_CLIENT && shown->selected() > 0)
    shown->set_wait(v1::ROLLOUT_WAIT_MEMBER);
  if (record.has_paused_by()) shown->set_wait(v1::ROLLOUT_WAIT_PAUSED);
  shown->set_paused_by(record.paused_by());
}

void ShowGuard(const ConfigNamespace& rollout, v1::Rollout* shown) {
  const internal::ConfigRolloutProgress& progress = rollout.RolloutProgress();
  if (progress.nears_deadline() && progress.step() == shown->step() &&
      !rollout.head.rollout().has_paused_by()) {
    const absl::Duration left = DeadlineOf(rollout) - absl::Milliseconds(progress.waited_ms());
    shown->set_deadline_in_s(
        static_cast<uint32_t>(absl::ToInt64Seconds(std::max(left, absl::ZeroDuration()))));
  }
  for (const auto& [member, totals] : rollout.totals) shown->mutable_services()->MergeFrom(totals.services());
  *shown->mutable_metrics() = progress.metrics();
  for (v1::RolloutMetricState& metric : *shown->mutable_metrics()) {
    if (progress.step() != shown->step()) metric.clear_beyond_ms();
  }
  if (shown->wait() != v1::ROLLOUT_WAIT_EVIDENCE || progress.nears_deadline()) return;
  std::vector<const internal::ConfigTotals*> all_totals;
  all_totals.reserve(rollout.totals.size());
  for (const auto& [member, totals] : rollout.totals) all_totals.push_back(&totals);
  const RolloutGroups groups(all_totals);
  const auto concerned = groups.by_hash.find(progress.concerned_group());
  if (concerned != groups.by_hash.end() && concerned->second.NeedsRestart()) shown->set_awaits_restart(true);
}

}  // namespace

v1::ConfigRelease ShownRelease(Releases& releases, const std::string& name, const ConfigHead& head,
                               const ConfigReleaseRecord& record) {
  v1::ConfigRelease shown;
  shown.set_namespace_(name);
  shown.set_number(record.number());
  shown.set_base(record.base());
  shown.set_author(record.author());
  shown.set_author_remark(record.author_remark());
  shown.set_comment(record.comment());
  shown.set_time_ms(record.time_ms());
  shown.set_revision(record.revision());
  for (const internal::ConfigPartRef& part : record.parts()) {
    shown.set_items(shown.items() + part.items());
    shown.set_bytes(shown.bytes() + part.bytes());
  }
  *shown.mutable_parents() = record.parents();
  shown.set_schema(releases.SchemaOf(name, record));
  shown.set_restored(record.restored());
  shown.set_forced(record.forced());
  *shown.mutable_editors() = record.editors();
  if (record.undo()) shown.set_undo(true);
  if (!record.emergency().empty()) shown.set_emergency(record.emergency());
  if (record.number() == head.current()) {
    shown.set_state(v1::RELEASE_STATE_CURRENT);
  } else if (record.aborted()) {
    shown.set_state(v1::RELEASE_STATE_ABORTED);
  } else if (head.rollout().state() == v1::ROLLOUT_STATE_RUNNING &&
             record.number() == head.rollout().target()) {
    shown.set_state(v1::RELEASE_STATE_ROLLING_OUT);
  } else {
    shown.set_state(v1::RELEASE_STATE_PAST);
  }
  return shown;
}

v1::Rollout ShownRollout(const ConfigCatalog& catalog, const std::string& name, const ConfigHead& head) {
  const internal::ConfigRolloutRecord& record = head.rollout();
  v1::Rollout shown;
  shown.set_id(record.id());
  shown.set_namespace_(name);
  shown.set_base(record.base());
  shown.set_target(record.target());
  shown.mutable_plan()->ParseFromString(record.plan());
  shown.set_step(record.step());
  shown.set_state(record.state());
  shown.set_author(record.author());
  shown.set_time_ms(record.time_ms());
  shown.set_mod_revision(record.mod_revision());
  shown.set_reason(record.reason());
  shown.set_moved_by(record.moved_by());
  shown.set_selected(record.selected());
  shown.set_applied(record.applied());
  shown.set_rejected(record.rejected());
  shown.set_gone(record.gone());
  *shown.mutable_rejections() = record.rejections();
  shown.set_lost(record.lost());
  *shown.mutable_lost_clients() = record.lost_clients();
  shown.set_unhealthy(record.unhealthy());
  *shown.mutable_unhealthy_instances() = record.unhealthy_instances();
  *shown.mutable_metrics() = record.metrics();
  *shown.mutable_canaries() = record.canaries();
  *shown.mutable_skipped_steps() = record.skipped_steps();
  const ConfigNamespace* name_space = catalog.Find(name);
  if (record.state() == v1::ROLLOUT_STATE_RUNNING) {
    const bool is_known = name_space != nullptr && name_space->head.rollout().id() == record.id();
    const storage::RolloutSum sum = is_known ? name_space->RolloutTotals() : storage::RolloutSum();
    sum.FillIn(&shown);
    sum.FillInCanaries(&shown);
    shown.set_undecided(sum.undecided());
    if (const FetcherSum fetchers = is_known ? name_space->Fetchers() : FetcherSum(); !fetchers.empty())
      *shown.mutable_fetchers() = fetchers.Shown();
    ShowClock(record, is_known ? name_space->RolloutProgress() : internal::ConfigRolloutProgress(), &shown);
    if (is_known) ShowGuard(*name_space, &shown);
  }
  const uint64_t group = name_space != nullptr && shown.has_concern()
                             ? name_space->RolloutProgress().concerned_group()
                             : record.concerned_group();
  if (group == 0 || group == ConfigGroupHash(name)) return shown;
  const auto name_child_among = [&](const auto& by_name) {
    for (const auto& [child, unused] : by_name) {
      if (ConfigGroupHash(child) == group) shown.set_concerned_child(child);
    }
  };
  name_child_among(catalog.namespaces());
  if (shown.concerned_child().empty()) name_child_among(catalog.tombstones());
  return shown;
}

v1::ConfigDraft ShownDraft(const std::string& name, const std::string& draft,
                           const internal::ConfigDraftRecord& record, storage::Revision revision) {
  v1::ConfigDraft shown;
  shown.set_namespace_(name);
  shown.set_draft(draft);
  shown.set_base(record.base());
  shown.set_author(record.author());
  shown.set_time_ms(record.time_ms());
  shown.set_revision(revision.value());
  shown.set_edits(record.edits());
  shown.set_bytes(record.bytes());
  for (const internal::ConfigPerson& editor : record.editors().persons()) shown.add_editors(editor.shown());
  if (!record.comment().empty()) shown.set_comment(record.comment());
  if (record.has_rejection()) *shown.mutable_rejection() = record.rejection();
  return shown;
}

v1::ConfigRetention ShownRetention(const ConfigHead& head) {
  v1::ConfigRetention shown = head.retention();
  if (shown.releases() == 0) shown.set_releases(storage::config_limits::kReleasesKept);
  return shown;
}

v1::ConfigSummary ShownSummary(const ConfigNamespace& name_space) {
  v1::ConfigSummary summary;
  summary.set_namespace_(name_space.name);
  summary.set_release(name_space.head.current());
  summary.set_items(name_space.head.items());
  summary.set_bytes(name_space.head.bytes());
  summary.set_mod_revision(name_space.mod_revision.value());
  summary.set_rolling_out(name_space.rolling_out());
  if (!name_space.head.guard().empty()) summary.set_guarded(true);
  summary.set_drafts(static_cast<uint32_t>(name_space.drafts.size()));
  return summary;
}

}  // namespace cairn::server
