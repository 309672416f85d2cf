#include "storage/tables/config/protection.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/tables/config/limits.h"

namespace cairn::storage {

ClientError Protect(const v1::ConfigProtection& protection, ConfigTables* tables) {
  if (!tables->HasProtection() && tables->CountProtections() >= config_limits::kProtections)
    return ClientError::kConfigTooManyProtections;
  tables->PutProtection(protection);
  return ClientError::kOk;
}

ClientError Unprotect(ConfigTables* tables) {
  if (!tables->HasProtection()) return ClientError::kConfigProtectionNotFound;
  tables->DeleteProtection();
  return ClientError::kOk;
}

bool HasOutdatedClearance(const internal::ConfigCommand& command, const ConfigTables& tables) {
  // The leader's moves of a rollout and all aborts have no clearance, because no protection stops them.
  const bool needs_clearance = command.has_clearance() || command.has_publish() ||
                               command.has_delete_namespace() || command.has_set_retention();
  if (needs_clearance && command.clearance().revision() != tables.ProtectionsRevision()) return true;
  const auto& parents = command.clearance().new_parents();
  return std::any_of(parents.begin(), parents.end(), [&tables](const auto& read) {
    return tables.HeadOf(read.namespace_()).value_or(internal::ConfigHead()).changed_revision() !=
           read.changed_revision();
  });
}

void MarkRelease(const internal::ConfigClearance& clearance, internal::ConfigReleaseRecord* release) {
  if (clearance.undo()) release->set_undo(true);
  if (clearance.had_readers()) release->set_had_readers(true);
  if (clearance.keeps_values()) release->set_keeps_values(true);
  if (clearance.has_emergency() && release->emergency().empty())
    release->set_emergency(clearance.emergency().reason());
}

void RecordClearance(const internal::ConfigCommand& command, const internal::ConfigResult& result,
                     ConfigTables* tables) {
  using Emergency = internal::ConfigEmergency;
  const internal::ConfigClearance& clearance = command.clearance();
  const uint64_t promoted = command.has_move_rollout() ? result.head().rollout().target() : 0;
  if (promoted != 0 && (clearance.undo() || clearance.has_emergency())) {
    if (std::optional<internal::ConfigReleaseRecord> release = tables->Release(promoted)) {
      MarkRelease(clearance, &*release);
      tables->PutRelease(*release);
    }
  }
  if (!clearance.has_emergency()) return;
  internal::ConfigEmergencies emergencies = tables->Emergencies();
  if (emergencies.latest_size() >= config_limits::kEmergenciesKept)
    emergencies.mutable_latest()->DeleteSubrange(0, 1);
  Emergency& emergency = *emergencies.add_latest() = clearance.emergency();
  emergency.set_namespace_(command.namespace_());
  emergency.set_time_ms(command.now_ms());
  emergency.set_kind(result.unchanged()               ? Emergency::GUARD
                     : command.has_publish()          ? Emergency::PUBLICATION
                     : command.has_move_rollout()     ? Emergency::PROMOTION
                     : command.has_delete_namespace() ? Emergency::DELETION
                                                      : Emergency::RETENTION);
  emergency.set_release(command.has_publish() ? result.release().number() : promoted);
  tables->PutEmergencies(emergencies);
}

bool HasEditor(const internal::ConfigEditors& editors, const internal::ConfigPerson& person) {
  return std::any_of(editors.persons().begin(), editors.persons().end(), [&person](const auto& editor) {
    return editor.user() == person.user() && editor.issuer_url() == person.issuer_url() &&
           editor.subject() == person.subject();
  });
}

bool AwaitsReview(const internal::ConfigDraftRecord& draft) {
  return !draft.editors().persons().empty() && !draft.has_rejection();
}

void SetEditors(const internal::ConfigDraftEdit& edit, const internal::ConfigDraftRecord* former,
                internal::ConfigDraftRecord* next) {
  next->clear_editors();
  const bool keeps_former = former != nullptr && (!edit.restart() || edit.keeps_editors());
  if (!edit.has_editors() || (keeps_former && !former->has_editors())) return;
  internal::ConfigEditors editors = keeps_former ? former->editors() : internal::ConfigEditors();
  for (const internal::ConfigPerson& person : edit.editors().persons()) {
    if (!HasEditor(editors, person)) *editors.add_persons() = person;
  }
  // A draft without a protection can have any number of editors, so the log forgets them and refuses nobody.
  if (editors.persons_size() <= config_limits::kEditors) *next->mutable_editors() = std::move(editors);
}

}  // namespace cairn::storage
