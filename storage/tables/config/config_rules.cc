#include "storage/tables/config/config_rules.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "storage/tables/config/config_tables.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/deletion.h"
#include "storage/tables/config/limits.h"
#include "storage/tables/config/notes.h"
#include "storage/tables/config/protection.h"
#include "storage/tables/config/publication.h"
#include "storage/tables/config/rollout_rules.h"

namespace cairn::storage {

namespace {

using cairn::internal::ConfigCommand;
using cairn::internal::ConfigDraftEdit;
using cairn::internal::ConfigDraftItem;
using cairn::internal::ConfigDraftRecord;
using cairn::internal::ConfigHead;
using cairn::internal::ConfigResult;

bool IsConfigName(std::string_view name) {
  return !name.empty() && name.find('\0') == std::string_view::npos;
}

// A draft while a command edits it. Nothing is written before Write.
class DraftEditor {
 public:
  DraftEditor(const ConfigDraftEdit& command, int64_t now_ms, const std::string& owner, ConfigTables* tables)
      : command_(command), tables_(tables) {
    head_ = tables_->Head();
    const std::optional<ConfigDraftRecord> found = tables_->Draft(command_.draft());
    existed_ = found.has_value();
    if (found.has_value() && !command_.restart()) record_ = *found;
    SetEditors(command_, found.has_value() ? &*found : nullptr, &record_);
    SetReview(found.value_or(ConfigDraftRecord()));
    fresh_ = !existed_ || command_.restart();
    if (fresh_) record_.set_base(head_.has_value() ? head_->current() : 0);
    record_.set_author(command_.author());
    record_.set_owner(owner);
    record_.set_time_ms(now_ms);
  }

  ClientError Run(ConfigResult* result) {
    if (!existed_ && tables_->DraftNames().size() >= config_limits::kDrafts)
      return ClientError::kConfigTooManyDrafts;
    const cairn::v1::ConfigEdit& edit = command_.edit();
    without_former_ = fresh_ || edit.clear();
    if (edit.clear()) {
      record_.set_clear(true);
      KeepSchema();
    }
    if (edit.has_parents()) *record_.mutable_parents() = edit.parents();
    if (command_.has_guard()) record_.set_guard(command_.guard());
    if (edit.has_schema()) {
      ConfigDraftItem schema;
      schema.mutable_item()->set_value(edit.schema());
      Set({}, std::move(schema));
    }
    for (const std::string& key : edit.remove()) {
      if (!IsConfigName(key)) return ClientError::kConfigInvalid;
      ConfigDraftItem removed;
      removed.mutable_item()->set_key(key);
      removed.set_removed(true);
      Set(key, std::move(removed));
    }
    for (const ConfigItem& item : edit.set()) {
      if (!IsConfigName(item.key())) return ClientError::kConfigInvalid;
      ConfigDraftItem set;
      *set.mutable_item() = item;
      Set(item.key(), std::move(set));
    }
    Count();
    NoteSecretKeysOfDraft();
    if (record_.edits() > config_limits::kDraftEdits || record_.bytes() > config_limits::kDraftBytes) {
      return ClientError::kConfigTooLarge;
    }
    Write();
    *result->mutable_draft() = record_;
    if (head_.has_value()) *result->mutable_head() = *head_;
    return ClientError::kOk;
  }

 private:
  // An edit or a reason asks for a new review, and a rebase does not.
  void SetReview(const ConfigDraftRecord& former) {
    if (command_.is_rebase()) {
      record_.set_comment(former.comment());
      if (former.has_rejection()) *record_.mutable_rejection() = former.rejection();
    } else if (command_.has_comment() || command_.has_guard() || command_.edit().ByteSizeLong() > 0) {
      record_.clear_rejection();
    }
    if (command_.has_comment()) record_.set_comment(command_.comment());
  }

  void Set(const std::string& key, ConfigDraftItem item) { items_[key] = std::move(item); }

  // `clear` is about items: a schema that the draft has set stays.
  void KeepSchema() {
    if (fresh_) return;
    if (std::optional<ConfigDraftItem> schema = tables_->DraftItem(command_.draft(), {})) {
      Set({}, *std::move(schema));
    }
  }

  void Count() {
    int64_t edits = without_former_ ? 0 : record_.edits();
    int64_t bytes = without_former_ ? 0 : static_cast<int64_t>(record_.bytes());
    for (const auto& [key, item] : items_) {
      if (!without_former_) {
        if (const std::optional<ConfigDraftItem> former = tables_->DraftItem(command_.draft(), key)) {
          --edits;
          bytes -= static_cast<int64_t>(BytesOf(former->item()));
        }
      }
      ++edits;
      bytes += static_cast<int64_t>(BytesOf(item.item()));
    }
    record_.set_edits(static_cast<uint32_t>(edits));
    record_.set_bytes(static_cast<uint64_t>(bytes));
  }

  void NoteSecretKeysOfDraft() {
    if (tables_->level() < Level::kSafeChoices || !(without_former_ || record_.has_secret_keys())) return;
    auto& noted = *record_.mutable_secret_keys()->mutable_ids();
    std::set<uint64_t> ids;
    if (!without_former_) ids.insert(noted.begin(), noted.end());
    for (const ConfigItem& item : command_.edit().set()) {
      if (item.secret()) ids.insert(SecretKeyIdOf(item));
    }
    noted.Assign(ids.begin(), ids.end());
  }

  void Write() {
    // So that a namespace that has nothing but a draft is listed.
    if (!head_.has_value()) {
      head_.emplace();
      head_->set_changed_revision(tables_->revision());
      tables_->PutHead(*head_);
    }
    // Also one of that name that a deletion of the namespace has left over.
    if (without_former_) tables_->DeleteDraftItems(command_.draft());
    for (const auto& [key, item] : items_) tables_->PutDraftItem(command_.draft(), key, item);
    tables_->PutDraft(command_.draft(), record_);
  }

  const ConfigDraftEdit& command_;
  ConfigTables* const tables_;
  std::optional<ConfigHead> head_;
  ConfigDraftRecord record_;
  bool existed_ = false;
  bool fresh_ = false;           // begun by this command
  bool without_former_ = false;  // the edits that were there go
  std::map<std::string, ConfigDraftItem> items_;
};

// `revision` 0 demands nothing.
ClientError CheckDraftRevision(const std::string& draft, int64_t revision, ConfigTables* tables) {
  if (revision == 0) return ClientError::kOk;
  int64_t edited = 0;
  if (!tables->Draft(draft, &edited).has_value()) return ClientError::kConfigDraftNotFound;
  return edited == revision ? ClientError::kOk : ClientError::kConfigConflict;
}

ClientError DiscardDraft(const internal::ConfigDraftDiscard& command, ConfigTables* tables,
                         ConfigResult* result) {
  const std::string& draft = command.draft();
  if (const ClientError error = CheckDraftRevision(draft, command.draft_revision(), tables);
      error != ClientError::kOk)
    return error;
  if (!tables->Draft(draft).has_value()) return ClientError::kConfigDraftNotFound;
  tables->DeleteDraft(draft);
  const std::optional<ConfigHead> head = tables->Head();
  CAIRN_CHECK(head.has_value()) << "a draft's namespace is not there";
  *result->mutable_head() = *head;
  if (head->newest() == 0 && tables->DraftNames().empty()) tables->DeleteHead();
  return ClientError::kOk;
}

ClientError RejectDraft(const internal::ConfigDraftRejection& command, int64_t now_ms, ConfigTables* tables,
                        ConfigResult* result) {
  int64_t edited = 0;
  std::optional<ConfigDraftRecord> draft = tables->Draft(command.draft(), &edited);
  if (!draft.has_value()) return ClientError::kConfigDraftNotFound;
  if (command.draft_revision() != 0 && command.draft_revision() != edited)
    return ClientError::kConfigConflict;
  v1::DraftRejection& rejection = *draft->mutable_rejection();
  rejection.set_author(command.author());
  rejection.set_reason(command.reason());
  rejection.set_time_ms(now_ms);
  tables->PutDraft(command.draft(), *draft);
  *result->mutable_draft() = *std::move(draft);
  return ClientError::kOk;
}

ClientError SetRetention(const cairn::v1::ConfigRetention& retention, int64_t now_ms, ConfigTables* tables,
                         ConfigResult* result) {
  std::optional<ConfigHead> head = tables->Head();
  if (!head.has_value() || IsGone(*head, *tables)) return ClientError::kConfigNotFound;
  *head->mutable_retention() = retention;
  if (head->oldest() != 0) DropOld(now_ms, tables, &*head);
  tables->PutHead(*head);
  *result->mutable_head() = *std::move(head);
  return ClientError::kOk;
}

void RecordCommit(const cairn::v1::FolderCommit& commit, ConfigTables* tables) {
  internal::ConfigCommits commits = tables->Commits();
  auto& latest = *commits.mutable_latest();
  const auto replaced = std::find_if(latest.begin(), latest.end(), [&commit](const auto& old) {
    return old.folder() == commit.folder() && old.namespace_() == commit.namespace_() &&
           old.only() == commit.only();
  });
  if (replaced != latest.end()) latest.erase(replaced);
  if (latest.size() >= config_limits::kCommitsKept) latest.erase(latest.begin());
  *latest.Add() = commit;
  tables->PutCommits(commits);
}

ClientError ApplyConfigChange(const ConfigCommand& command, const std::string& owner, ConfigTables& tables,
                              ConfigResult* out) {
  switch (command.change_case()) {
    case ConfigCommand::kEditDraft:
      if (!IsConfigName(command.edit_draft().draft())) return ClientError::kConfigInvalid;
      if (const ClientError error = CheckDraftRevision(command.edit_draft().draft(),
                                                       command.edit_draft().draft_revision(), &tables);
          error != ClientError::kOk)
        return error;
      return DraftEditor(command.edit_draft(), command.now_ms(), owner, &tables).Run(out);
    case ConfigCommand::kDiscardDraft:
      return DiscardDraft(command.discard_draft(), &tables, out);
    case ConfigCommand::kRejectDraft:
      return RejectDraft(command.reject_draft(), command.now_ms(), &tables, out);
    case ConfigCommand::kPublish:
      return Publish(command.publish(), command.clearance(), command.now_ms(), &tables, out);
    case ConfigCommand::kSetRetention:
      return SetRetention(command.set_retention(), command.now_ms(), &tables, out);
    case ConfigCommand::kMoveRollout:
      return MoveRollout(command.move_rollout(), command.now_ms(), &tables, out->mutable_head());
    case ConfigCommand::kTotals:
      return KeepTotals(command.totals(), &tables);
    case ConfigCommand::kCanaries:
      KeepCanaries(command.canaries(), &tables);
      return ClientError::kOk;
    case ConfigCommand::kClaimPlace:
      ClaimPlace(command.claim_place(), &tables);
      return ClientError::kOk;
    case ConfigCommand::kDeleteNamespace:
      return DeleteNamespace(command.delete_namespace(), &tables, out);
    case ConfigCommand::kSweep:
      Sweep(&tables);
      return ClientError::kOk;
    case ConfigCommand::kProtect:
      return Protect(command.protect(), &tables);
    case ConfigCommand::kUnprotect:
      return Unprotect(&tables);
    case ConfigCommand::kRecordCommit:
      RecordCommit(command.record_commit(), &tables);
      return ClientError::kOk;
    case ConfigCommand::kRecordRights:
      tables.ChangeFolderRights(command.record_rights());
      return ClientError::kOk;
    case ConfigCommand::CHANGE_NOT_SET:
      break;
  }
  CAIRN_CHECK(false) << "a command of dynamic configuration is of an unknown kind";
  return ClientError::kOk;
}

}  // namespace

ClientError ApplyConfigCommand(const ConfigCommand& command, TableTxn* txn, ConfigResult* result,
                               std::string_view user) {
  // The doors say what is wrong with a name. Here it is only kept from being mistaken for another.
  if (!IsConfigName(command.namespace_())) return ClientError::kConfigInvalid;
  ConfigTables tables(command.namespace_(), txn);
  if (HasOutdatedClearance(command, tables)) return ClientError::kConfigProtectionsChanged;
  ConfigResult nobody;
  ConfigResult* out = result == nullptr ? &nobody : result;
  const std::optional<ConfigHead> before = command.publish().abort_rollout() ? tables.Head() : std::nullopt;
  const std::optional<ConfigDraftRecord> draft =
      command.has_edit_draft() ? tables.Draft(command.edit_draft().draft()) : std::nullopt;
  const ClientError error = ApplyConfigChange(command, OwnerFor(user, *txn), tables, out);
  if (error != ClientError::kOk) return error;
  if (command.has_clearance() && (!out->unchanged() || command.publish().has_guard()))
    RecordClearance(command, *out, &tables);
  NoteConfigChange(command, *out,
                   {.rollout = before.has_value() && RolloutRuns(*before) ? &before->rollout() : nullptr,
                    .draft_has_waited = draft.has_value() && AwaitsReview(*draft)},
                   txn);
  return ClientError::kOk;
}

// The service checks the new parents of a release, because only the state knows which parents are new.
void NeedsOf(const internal::ConfigCommand& command, NeedVisitor visit) {
  const auto needs = [&](internal::Right right) { visit(Need::Config(right, command.namespace_())); };
  if (command.clearance().has_emergency()) needs(internal::CONFIG_APPROVE);
  switch (command.change_case()) {
    case internal::ConfigCommand::kEditDraft:
    case internal::ConfigCommand::kDiscardDraft:
      return needs(internal::CONFIG_DRAFT);
    case internal::ConfigCommand::kRejectDraft:
      needs(internal::CONFIG_DRAFT);
      return needs(internal::CONFIG_PUBLISH);
    case internal::ConfigCommand::kPublish:
      needs(internal::CONFIG_PUBLISH);
      if (!command.publish().plan().empty() || command.publish().steps() != 0 ||
          command.publish().abort_rollout() || command.publish().has_guard())
        needs(internal::CONFIG_ROLLOUT);
      if (command.publish().forced()) needs(internal::CONFIG_APPROVE);
      return;
    case internal::ConfigCommand::kMoveRollout:
      return needs(internal::CONFIG_ROLLOUT);
    case internal::ConfigCommand::kDeleteNamespace:
      if (command.delete_namespace().abort_rollout()) needs(internal::CONFIG_ROLLOUT);
      return needs(internal::CONFIG_APPROVE);
    case internal::ConfigCommand::kSetRetention:
      return needs(internal::CONFIG_APPROVE);
    case internal::ConfigCommand::kProtect:
    case internal::ConfigCommand::kUnprotect:
    case internal::ConfigCommand::kRecordRights:
      return visit({Need::Kind::kRoot});
    case internal::ConfigCommand::kRecordCommit:
      if (command.record_commit().namespace_().empty()) return visit({Need::Kind::kRoot});
      return visit(Need::Config(internal::CONFIG_PUBLISH, command.record_commit().namespace_()));
    case internal::ConfigCommand::kTotals:
    case internal::ConfigCommand::kCanaries:
    case internal::ConfigCommand::kClaimPlace:
    case internal::ConfigCommand::kSweep:
    case internal::ConfigCommand::CHANGE_NOT_SET:
      return visit({Need::Kind::kEverything});
  }
}

// Only edits and publications add items. A member with a full disk must accept all other commands.
uint64_t SpaceCost(const internal::ConfigCommand& command) {
  if (!command.has_edit_draft() && (!command.has_publish() || command.publish().needs_no_room())) return 0;
  return kPutOverhead + command.ByteSizeLong();
}

}  // namespace cairn::storage
