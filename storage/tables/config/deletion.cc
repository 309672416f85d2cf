#include "storage/tables/config/deletion.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "storage/tables/config/limits.h"
#include "storage/tables/config/publication.h"
#include "storage/tables/config/rollout_rules.h"

namespace cairn::storage {

using cairn::internal::ConfigDeletion;
using cairn::internal::ConfigHead;
using cairn::internal::ConfigLeftover;
using cairn::internal::ConfigPartRef;
using cairn::internal::ConfigReleaseRecord;
using cairn::internal::ConfigResult;

ClientError DeleteNamespace(const ConfigDeletion& deletion, ConfigTables* tables, ConfigResult* result) {
  std::optional<ConfigHead> head = tables->Head();
  if (!head.has_value() || IsGone(*head, *tables)) return ClientError::kConfigNotFound;
  if (deletion.has_base() && deletion.base() != head->current()) return ClientError::kConfigConflict;
  if (RolloutRuns(*head) && !deletion.abort_rollout()) return ClientError::kConfigRolloutRunning;
  if (tables->HasChildren()) return ClientError::kConfigHasChildren;

  result->mutable_release()->set_number(head->current());
  ForgetParents(tables, &*head);
  tables->DeleteTotals();
  ConfigLeftover leftover = tables->Leftover().value_or(ConfigLeftover());
  if (!IsTombstone(*head)) leftover.set_newest(head->newest());
  for (const std::string& draft : tables->DraftNames()) {
    tables->DeleteDraftRecord(draft);
    const auto& left = leftover.drafts();
    if (std::find(left.begin(), left.end(), draft) != left.end()) continue;
    // Somebody makes drafts and deletes them faster than they are swept up.
    if (leftover.drafts_size() >= config_limits::kLeftoverDrafts) {
      tables->DeleteDraftItems(draft);
    } else {
      leftover.add_drafts(draft);
    }
  }
  tables->PutLeftover(leftover);
  if (head->newest() == 0) {
    tables->DeleteHead();
    return ClientError::kOk;
  }
  ConfigHead tombstone;
  tombstone.set_newest(head->newest());
  tombstone.set_next_part(head->next_part());
  tombstone.set_time_ms(head->time_ms());
  tombstone.set_changed_revision(tables->revision());
  tables->PutHead(tombstone);
  *result->mutable_head() = tombstone;
  return ClientError::kOk;
}

void Sweep(ConfigTables* tables) {
  std::optional<ConfigLeftover> leftover = tables->Leftover();
  if (!leftover.has_value()) return;
  if (!leftover->drafts().empty()) {
    const std::string draft = leftover->drafts(leftover->drafts_size() - 1);
    leftover->mutable_drafts()->RemoveLast();
    // One of that name that was begun since has begun without them.
    if (!tables->Draft(draft).has_value()) tables->DeleteDraftItems(draft);
  } else {
    size_t parts = 0;
    std::vector<ConfigReleaseRecord> releases;
    tables->VisitReleases([&](ConfigReleaseRecord release) {
      if (release.number() > leftover->newest() || parts >= config_limits::kSweptParts) return false;
      parts += static_cast<size_t>(release.parts_size()) + 2;  // with the schema's, and its own record
      releases.push_back(std::move(release));
      return true;
    });
    for (const ConfigReleaseRecord& release : releases) {
      // Most are shared with the release before, and gone with it.
      for (const ConfigPartRef& ref : release.parts()) tables->DeletePart(ref.id());
      if (release.schema_part() != 0) tables->DeletePart(release.schema_part());
      tables->DeleteRelease(release.number());
    }
    if (parts < config_limits::kSweptParts) leftover->set_newest(0);
  }
  if (leftover->newest() == 0 && leftover->drafts().empty()) {
    tables->DeleteLeftover();
  } else {
    tables->PutLeftover(*leftover);
  }
}

}  // namespace cairn::storage
