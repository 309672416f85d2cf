#include "storage/tables/config/notes.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/tables/config/protection.h"

namespace cairn::storage {
namespace {

ChangeNote NoteOnRollout(const char* type, const internal::ConfigRolloutRecord& rollout, std::string user,
                         std::string cause) {
  return {.type = type,
          .user = std::move(user),
          .cause = std::move(cause),
          .release = rollout.target(),
          .step = std::min(rollout.step() + 1, rollout.steps()),
          .steps = rollout.steps()};
}

const char* TypeOfMove(const internal::ConfigRolloutMove& move,
                       const internal::ConfigRolloutRecord& rollout) {
  if (rollout.state() == v1::ROLLOUT_STATE_COMPLETED) return "rollout.completed";
  if (rollout.state() == v1::ROLLOUT_STATE_ABORTED) return "rollout.aborted";
  if (move.kind() == internal::ConfigRolloutMove::PAUSE) return "rollout.paused";
  return move.kind() == internal::ConfigRolloutMove::RESUME ? "rollout.resumed" : "rollout.promoted";
}

ChangeNote NoteOnPublication(const internal::ConfigPublication& publication,
                             const internal::ConfigResult& result) {
  if (result.unchanged())
    return {.type = "release.guard-changed", .user = publication.author(), .cause = publication.comment()};
  const internal::ConfigReleaseRecord& release = result.release();
  if (!publication.plan().empty())
    return NoteOnRollout("rollout.started", result.head().rollout(), release.author(), release.comment());
  return {.type = release.restored() != 0 ? "release.rolled-back" : "release.published",
          .user = release.author(),
          .cause = release.comment(),
          .release = release.number(),
          .restored_release = release.restored()};
}

}  // namespace

void NoteConfigChange(const internal::ConfigCommand& command, const internal::ConfigResult& result,
                      const BeforeConfigChange& before, TableTxn* txn) {
  uint64_t release = 0;
  const auto note = [&](ChangeNote each) {
    each.name = command.namespace_();
    release = each.release;
    txn->Note(std::move(each));
  };
  if (command.has_edit_draft()) {
    const internal::ConfigDraftEdit& edit = command.edit_draft();
    const bool asks = AwaitsReview(result.draft()) && (!before.draft_has_waited || edit.has_comment());
    note({.type = asks ? "draft.waiting" : "draft.edited",
          .item = edit.draft(),
          .user = edit.author(),
          .cause = result.draft().comment()});
  } else if (command.has_reject_draft()) {
    const internal::ConfigDraftRejection& rejection = command.reject_draft();
    note({.type = "draft.rejected",
          .item = rejection.draft(),
          .user = rejection.author(),
          .cause = rejection.reason()});
  } else if (command.has_discard_draft()) {
    note({.type = "draft.discarded", .item = command.discard_draft().draft()});
  } else if (command.has_publish()) {
    if (result.unchanged() && !command.publish().has_guard()) return;
    if (before.rollout != nullptr && !result.unchanged()) {
      note(NoteOnRollout("rollout.aborted", *before.rollout, command.publish().author(),
                         absl::StrCat("release ", result.release().number(), " was published instead")));
    }
    ChangeNote published = NoteOnPublication(command.publish(), result);
    published.item = command.publish().draft();
    note(std::move(published));
  } else if (command.has_move_rollout()) {
    const internal::ConfigRolloutMove& move = command.move_rollout();
    const internal::ConfigRolloutRecord& rollout = result.head().rollout();
    note(NoteOnRollout(TypeOfMove(move, rollout), rollout, move.author(), move.reason()));
  } else if (command.has_delete_namespace()) {
    note({.type = "release.deleted",
          .user = command.delete_namespace().author(),
          .release = result.release().number()});
  }
  if (const internal::ConfigClearance& clearance = command.clearance(); clearance.has_emergency()) {
    note({.type = "emergency.declared",
          .user = clearance.emergency().author(),
          .cause = clearance.emergency().reason(),
          .release = release});
  }
}

}  // namespace cairn::storage
