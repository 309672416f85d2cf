#include "storage/tables/config/rollout_rules.h"

#include <optional>

#include "storage/tables/config/publication.h"
#include "storage/tables/config/rollout_sum.h"

namespace cairn::storage {

using cairn::internal::ConfigHead;
using cairn::internal::ConfigReleaseRecord;
using cairn::internal::ConfigRolloutMove;
using cairn::internal::ConfigRolloutRecord;
using cairn::internal::ConfigTotals;

void EndRollout(cairn::v1::RolloutState state, const std::string& author, const std::string& reason,
                ConfigTables* tables, ConfigHead* head) {
  ConfigRolloutRecord* rollout = head->mutable_rollout();
  rollout->set_state(state);
  rollout->set_moved_by(author);
  rollout->set_reason(reason);
  rollout->set_mod_revision(tables->revision());
  RolloutSum sum;
  tables->VisitTotals([&](const ConfigTotals& totals) {
    if (totals.rollout() == rollout->id() && totals.member_id() != 0) sum.Add(totals);
  });
  sum.FillIn(rollout);
  tables->DeleteTotals();
  const std::optional<ConfigReleaseRecord> target = tables->Release(rollout->target());
  if (state == cairn::v1::ROLLOUT_STATE_COMPLETED) {
    rollout->set_step(rollout->steps());
    if (target.has_value()) SetCurrent(*target, tables, head);
  } else if (target.has_value()) {
    ConfigReleaseRecord aborted = *target;
    aborted.set_aborted(true);
    tables->PutRelease(aborted);
  }
  SetTarget(nullptr, tables, head);
  head->set_changed_revision(tables->revision());
}

ClientError MoveRollout(const ConfigRolloutMove& move, ConfigTables* tables, ConfigHead* head) {
  std::optional<ConfigHead> found = tables->Head();
  if (!found.has_value()) return ClientError::kConfigNotFound;
  *head = *std::move(found);
  ConfigRolloutRecord* rollout = head->mutable_rollout();
  if (!RolloutRuns(*head) || rollout->id() != move.id()) return ClientError::kConfigNoRollout;
  switch (move.kind()) {
    case ConfigRolloutMove::PROMOTE:
      if (rollout->step() != move.step()) return ClientError::kConfigNoRollout;
      if (rollout->step() + 1 >= rollout->steps()) {
        EndRollout(cairn::v1::ROLLOUT_STATE_COMPLETED, move.author(), move.reason(), tables, head);
        break;
      }
      rollout->set_step(rollout->step() + 1);
      rollout->set_moved_by(move.author());
      rollout->set_mod_revision(tables->revision());
      head->set_changed_revision(tables->revision());
      break;
    case ConfigRolloutMove::COMPLETE:
      EndRollout(cairn::v1::ROLLOUT_STATE_COMPLETED, move.author(), move.reason(), tables, head);
      break;
    default:
      EndRollout(cairn::v1::ROLLOUT_STATE_ABORTED, move.author(), move.reason(), tables, head);
      break;
  }
  tables->PutHead(*head);
  return ClientError::kOk;
}

ClientError KeepTotals(const ConfigTotals& totals, ConfigTables* tables) {
  const std::optional<ConfigHead> head = tables->Head();
  if (!head.has_value()) return ClientError::kConfigNotFound;
  if (RolloutRuns(*head) && head->rollout().id() == totals.rollout()) tables->PutTotals(totals);
  return ClientError::kOk;
}

}  // namespace cairn::storage
