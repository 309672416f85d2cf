#include "server/services/config/service/drafts.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/message_text.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/services/config/difference.h"
#include "server/services/config/limits.h"
#include "server/services/config/lineage.h"
#include "server/services/config/names.h"
#include "server/services/config/release_check.h"
#include "server/services/config/rollout/stored_guard.h"
#include "server/services/config/service/rebase.h"
#include "server/services/config/service/shown.h"
#include "server/services/config/service/stored_drafts.h"
#include "server/services/config/validation.h"
#include "server/services/config/warnings.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/content.h"

namespace cairn::server {

using google::protobuf::util::MessageDifferencer;
using internal::ConfigCommand;
using storage::Revision;

namespace {

constexpr char kSimultaneousChange[] =
    "another change arrived at the same moment, and this one may have replaced it: review the draft";

// Null is a missing item.
bool SameOrBothMissing(const v1::ConfigItem* a, const v1::ConfigItem* b) {
  return a == nullptr || b == nullptr ? a == b : storage::SameItem(*a, *b);
}

// By key. Null is a removal.
std::map<std::string, const v1::ConfigItem*> ItemsOfEdit(const v1::ConfigEdit& edit) {
  std::map<std::string, const v1::ConfigItem*> items;
  for (const std::string& key : edit.remove()) items[key] = nullptr;
  for (const v1::ConfigItem& item : edit.set()) items[item.key()] = &item;
  return items;
}

// Returns the keys that the edit would set back, because releases after `seen` have changed them.
std::vector<std::string> ChangedSince(const Candidate& seen, const Candidate& current,
                                      const v1::ConfigEdit& edit) {
  std::vector<std::string> keys;
  for (const auto& [key, item] : ItemsOfEdit(edit)) {
    const v1::ConfigItem* now = current.Find(key);
    if (!SameOrBothMissing(seen.Find(key), now) && !SameOrBothMissing(item, now)) keys.push_back(key);
  }
  return keys;
}

absl::Status DraftHasChanged(const std::string& name, const std::string& draft) {
  return absl::AbortedError(absl::StrCat(name, ": the draft ", QuotedInMessage(draft),
                                         " has changed meanwhile, so it stays as it is. Read it again"));
}

// Returns the revision for the command. Below level 15, no command can demand one, and only this member
// checks.
absl::StatusOr<int64_t> DemandedRevision(MemberKernel& kernel, const std::string& name,
                                         const std::string& draft, int64_t revision) {
  if (revision == 0 || kernel.store().level() >= storage::Level::kSafeChoices) return revision;
  if (VersionOfDraft(kernel, name, draft).revision > revision) return DraftHasChanged(name, draft);
  return 0;
}

}  // namespace

// --- Editing ---

void Drafts::EditDraft(const Caller& caller, v1::EditDraftRequest request, Done<v1::EditDraftResponse> done) {
  absl::Status status = store_.CheckServing(request.namespace_());
  if (status.ok()) status = CheckDraftName(request.draft());
  if (status.ok()) status = CheckConfigEdit(request.edit());
  if (status.ok()) status = CheckGuardOfEdit(request.edit());
  if (status.ok()) status = CheckConfigText("author", request.author(), config_limits::kAuthorBytes);
  if (status.ok()) status = CheckConfigText("comment", request.comment(), config_limits::kCommentBytes);
  if (status.ok() && request.has_comment() && absl::StripAsciiWhitespace(request.comment()).empty())
    status = absl::InvalidArgumentError("the comment is blank: give a reason, or leave the comment out");
  if (!status.ok()) return done(status);
  // Whether an item is a secret must be decided before its value reaches the log, so the member catches up.
  const bool reads_state =
      HasUnmarkedItems(request.edit()) || SetsSecrets(request.edit()) || request.has_seen();
  if (!rights_.IsAuthOn() && !reads_state) return CheckEdit(caller, std::move(request), std::move(done));
  const std::string name = request.namespace_();
  // Whoever publishes the draft may have more rights than the caller, so its parents are checked here too.
  rights_.CheckedBarrier(
      caller, internal::CONFIG_DRAFT, name, {},
      [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
        if (!header.ok()) return done(header.status());
        const auto& parents = request.edit().parents().parents();
        const absl::Status allowed =
            rights_.CheckNewParents(caller, request.namespace_(), {parents.begin(), parents.end()});
        if (!allowed.ok()) return done(allowed);
        CheckEdit(caller, std::move(request), std::move(done));
      });
}

void Drafts::CheckEdit(const Caller& caller, v1::EditDraftRequest request, Done<v1::EditDraftResponse> done) {
  request.set_draft(DraftOrDefault(request.draft()));
  NormalizeItems(request.mutable_edit());
  auto warnings =
      marks_.Mark(request.namespace_(), request.restart() ? "" : request.draft(), request.mutable_edit());
  if (!warnings.ok()) return done(warnings.status());
  const auto change = std::make_shared<DraftChange>(DraftChange{std::move(request), *std::move(warnings)});
  const v1::ConfigEdit& edit = change->request.edit();
  for (std::string& warning : SecretValueWarnings(edit)) change->warnings.push_back(std::move(warning));
  // Only a name that suggests a format is worth reading the release. The publication finds the other cases.
  if (!FormatWarnings(edit, {}).empty()) {
    const std::string& name = change->request.namespace_();
    const uint64_t current = store_.catalog().HeadOf(name).current();
    const auto content = current == 0 ? nullptr : store_.releases().Content({name, current});
    for (std::string& warning : FormatWarnings(edit, CandidateOf(content.get())))
      change->warnings.push_back(std::move(warning));
  }

  auto propose = [this, caller, change, done = std::move(done)](absl::Status checked) mutable {
    if (!checked.ok()) return done(checked);
    const auto no_former = [](const std::string&) -> const v1::ConfigItem* { return nullptr; };
    checked =
        secrets_.Encrypt(caller, change->request.namespace_(), no_former, change->request.mutable_edit());
    if (checked.ok()) checked = CheckReleasedChanges(change.get());
    if (checked.ok()) checked = CheckDraftedChanges(change.get());
    if (!checked.ok()) return done(checked);
    ProposeEdit(caller, std::move(*change), std::move(done));
  };
  if (!HasDocuments(edit)) return propose(CheckDocuments(edit));
  checks_.Run(
      caller, change->request.namespace_(), [change] { return CheckEditedDocuments(change->request.edit()); },
      std::move(propose));
}

absl::Status Drafts::CheckReleasedChanges(DraftChange* change) {
  const v1::EditDraftRequest& request = change->request;
  const std::string& name = request.namespace_();
  const internal::ConfigHead head = store_.catalog().HeadOf(name);
  change->checked_release = head.current();
  if (!request.has_seen() || request.seen().release() == head.current()) return absl::OkStatus();
  const auto content = [&](uint64_t number) {
    return storage::Keeps(head, number) ? store_.releases().Content({name, number}) : nullptr;
  };
  // If the seen release has left the history, each item of the current one counts as changed.
  const auto seen = content(request.seen().release());
  const auto current = content(head.current());
  if (head.current() != 0 && current == nullptr) return store_.WhyMissing(name, head.current());
  const auto keys = ChangedSince(CandidateOf(seen.get()), CandidateOf(current.get()), request.edit());
  if (keys.empty()) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat(name, ": you have not seen ", KeysInMessage(keys), " as release ",
                                         head.current(), " has it, so nothing is saved"));
}

absl::Status Drafts::CheckDraftedChanges(DraftChange* change) {
  const v1::EditDraftRequest& request = change->request;
  const std::string& name = request.namespace_();
  const ConfigNamespace* name_space = store_.catalog().Find(name);
  if (name_space == nullptr || !name_space->drafts.contains(request.draft())) return absl::OkStatus();
  change->checked_version = VersionOfDraft(store_.kernel(), name, request.draft()).commands;
  if (request.restart()) return absl::OkStatus();

  const v1::ConfigEdit& edit = request.edit();
  std::map<std::string, const v1::ConfigItem*> items = ItemsOfEdit(edit);
  v1::ConfigItem schema;  // A draft stores it under the empty key.
  schema.set_value(edit.schema());
  if (edit.has_schema()) items[""] = &schema;
  std::vector<std::string> replaced_keys, replaced, were_in_clear;
  for (const auto& [key, item] : items) {
    const auto found = FindDraftItem(store_.kernel(), name, request.draft(), key);
    if (!found.ok()) return found.status();
    const std::optional<StoredDraftItem>& stored = *found;
    if (!stored.has_value()) continue;
    const StoredDraftItem& earlier = *stored;
    if (item != nullptr && item->secret() && !earlier.item.value().empty()) were_in_clear.push_back(key);
    if (earlier.revision <= request.seen().draft_revision() ||
        SameOrBothMissing(earlier.removed ? nullptr : &earlier.item, item))
      continue;
    key.empty() ? replaced.push_back("the schema") : replaced_keys.push_back(key);
  }
  const ConfigNamespace::Draft& draft = name_space->drafts.at(request.draft());
  if (edit.has_parents() && draft.record.has_parents() &&
      draft.mod_revision.value() > request.seen().draft_revision() &&
      edit.parents().SerializeAsString() != draft.record.parents().SerializeAsString())
    replaced.emplace_back("the parents");
  if (edit.has_guard() && draft.record.has_guard() &&
      draft.mod_revision.value() > request.seen().draft_revision() &&
      !MessageDifferencer::Equals(edit.guard(), ParseGuard(draft.record.guard())))
    replaced.emplace_back("the guard");
  if (!replaced_keys.empty()) replaced.push_back(KeysInMessage(replaced_keys));

  const std::string what = absl::StrCat("an earlier edit of ", absl::StrJoin(replaced, " and "),
                                        " in the draft ", QuotedInMessage(request.draft()));
  if (!replaced.empty() && request.has_seen())
    return absl::AbortedError(absl::StrCat(name, ": you have not seen ", what, ", so nothing is saved"));
  if (!replaced.empty()) change->warnings.push_back("this replaces " + what);
  if (!were_in_clear.empty()) change->warnings.push_back(WasInClearWarning(were_in_clear));
  if (draft.record.base() != name_space->head.current()) {
    change->warnings.push_back(absl::StrCat("the draft lacks release ", name_space->head.current(),
                                            ": run cairn config draft rebase ", name, " ", request.draft()));
  }
  return absl::OkStatus();
}

void Drafts::ProposeEdit(const Caller& caller, DraftChange change, Done<v1::EditDraftResponse> done) {
  ConfigCommand command;
  command.set_namespace_(change.request.namespace_());
  internal::ConfigDraftEdit* edit = command.mutable_edit_draft();
  edit->set_draft(change.request.draft());
  edit->mutable_edit()->Swap(change.request.mutable_edit());
  edit->set_author(rights_.AuthorOf(caller, change.request.author()));
  edit->set_restart(change.request.restart());
  const absl::StatusOr<int64_t> demanded =
      DemandedRevision(store_.kernel(), command.namespace_(), edit->draft(), change.request.draft_revision());
  if (!demanded.ok()) return done(demanded.status());
  edit->set_draft_revision(*demanded);
  if (change.request.has_comment()) edit->set_comment(change.request.comment());
  edit->set_is_rebase(change.is_rebase && store_.kernel().store().level() >= storage::Level::kSafeChoices);
  if (edit->edit().has_guard()) edit->set_guard(StoredGuard(edit->edit().guard()));
  edit->mutable_edit()->clear_guard();
  if (!change.is_rebase || change.rebased_editors.has_value()) {
    // The command carries the editors of a rebased draft, because somebody may restart that draft meanwhile.
    if (change.rebased_editors.has_value()) *edit->mutable_editors() = *change.rebased_editors;
    edit->set_keeps_editors(change.is_rebase);
    const bool is_editor = change.is_rebase
                               ? change.decides_conflict
                               : edit->has_guard() || edit->has_comment() || edit->edit().ByteSizeLong() > 0;
    if (absl::Status status = protections_.NameEditor(caller, command.namespace_(), is_editor, edit);
        !status.ok())
      return done(status);
  }
  store_.Propose(
      caller, std::move(command),
      [this, change = std::move(change), done = std::move(done)](auto result, Revision revision) mutable {
        const std::string& name = change.request.namespace_();
        const std::string& draft = change.request.draft();
        if (result.status() == ConfigStatus(name, ClientError::kConfigConflict))
          return done(DraftHasChanged(name, draft));
        if (!result.ok()) return done(result.status());
        v1::EditDraftResponse response;
        *response.mutable_header() = store_.Header(revision);
        *response.mutable_draft() = ShownDraft(name, draft, result->draft(), revision);
        response.mutable_warnings()->Assign(change.warnings.begin(), change.warnings.end());
        if (change.request.has_seen() &&
            (result->head().current() != change.checked_release ||
             VersionOfDraft(store_.kernel(), name, draft).commands != change.checked_version + 1)) {
          response.add_warnings(kSimultaneousChange);
        }
        done(std::move(response));
      });
}

// --- Rebasing ---

void Drafts::RebaseDraft(const Caller& caller, v1::RebaseDraftRequest request,
                         Done<v1::RebaseDraftResponse> done) {
  if (absl::Status status = CheckConfigText("author", request.author(), config_limits::kAuthorBytes);
      !status.ok())
    return done(status);
  v1::GetDraftRequest read;
  read.set_namespace_(request.namespace_());
  read.set_draft(request.draft());
  ReadDraft(caller, internal::CONFIG_DRAFT, std::move(read),
            [this, caller, request = std::move(request),
             done = std::move(done)](const absl::StatusOr<v1::GetDraftResponse>& found) mutable {
              if (!found.ok()) return done(found.status());
              v1::RebaseDraftResponse response;
              *response.mutable_header() = found->header();
              *response.mutable_draft() = found->draft();
              absl::StatusOr<DraftChange> change =
                  PlanRebase(caller, request, *found, response.mutable_conflicts());
              if (!change.ok()) return done(change.status());
              // A draft on the current release is written again only to drop edits, or to give its secrets
              // the first key.
              const bool is_needed = change->checked_release != found->draft().base() ||
                                     SetsSecrets(found->edit()) || !request.drop().empty();
              if (request.dry_run() || !is_needed) return done(std::move(response));
              RestartDraft(
                  caller, *std::move(change), *found,
                  [response = std::move(response), done = std::move(done)](auto edited) mutable {
                    if (edited.status() == ConfigStatus("", ClientError::kRequestTooLarge)) {
                      return done(absl::FailedPreconditionError(
                          "the draft's edits exceed --max-request-bytes, so it cannot be moved in one step: "
                          "restart the draft, and import its files again"));
                    }
                    if (!edited.ok()) return done(edited.status());
                    *response.mutable_header() = edited->header();
                    *response.mutable_draft() = edited->draft();
                    *response.mutable_warnings() = edited->warnings();
                    done(std::move(response));
                  });
            });
}

// The command cannot insist on a revision of the draft, and it deletes all earlier edits.
void Drafts::RestartDraft(const Caller& caller, DraftChange change, const v1::GetDraftResponse& found,
                          Done<v1::EditDraftResponse> done) {
  DraftChange again{.request = {},
                    .checked_release = change.checked_release,
                    .is_rebase = true,
                    .rebased_editors = change.rebased_editors};
  again.request.set_namespace_(change.request.namespace_());
  again.request.set_draft(change.request.draft());
  again.request.set_author(change.request.author());
  ProposeEdit(caller, std::move(change),
              [this, caller, again = std::move(again), read = store_.kernel().store().revision(),
               read_parents = found.edit().parents().SerializeAsString(), read_guard = found.edit().guard(),
               done = std::move(done)](absl::StatusOr<v1::EditDraftResponse> restarted) mutable {
                if (!restarted.ok()) return done(restarted.status());
                const v1::ConfigDraft draft = restarted->draft();
                auto add_missed = [this, alive = store_.token(), caller, again = std::move(again),
                                   read_parents = std::move(read_parents), read_guard = std::move(read_guard),
                                   response = *std::move(restarted),
                                   done = std::move(done)](std::optional<v1::ConfigEdit> missed) mutable {
                  if (!alive) return;
                  if (!missed.has_value() || response.draft().base() != again.checked_release)
                    response.add_warnings(kSimultaneousChange);
                  if (missed.has_value() && missed->parents().SerializeAsString() == read_parents)
                    missed->clear_parents();
                  if (missed.has_value() && MessageDifferencer::Equals(missed->guard(), read_guard))
                    missed->clear_guard();
                  if (!missed.has_value() || missed->ByteSizeLong() == 0) return done(std::move(response));
                  again.warnings.assign(response.warnings().begin(), response.warnings().end());
                  *again.request.mutable_edit() = *std::move(missed);
                  ProposeEdit(caller, std::move(again), std::move(done));
                };
                ReadDraftEditsBetween(store_.kernel(), draft.namespace_(), draft.draft(), read,
                                      Revision(draft.revision()), std::move(add_missed));
              });
}

absl::StatusOr<Drafts::DraftChange> Drafts::PlanRebase(const Caller& caller,
                                                       const v1::RebaseDraftRequest& request,
                                                       const v1::GetDraftResponse& found,
                                                       v1::ConfigDiff* conflicts) {
  const v1::ConfigDraft& draft = found.draft();
  const std::string& name = draft.namespace_();
  const internal::ConfigHead head = store_.catalog().HeadOf(name);
  const v1::ConfigSeen& seen = request.seen();
  if (VersionOfDraft(store_.kernel(), name, draft.draft()).revision != draft.revision() ||
      (request.has_seen() &&
       (seen.release() != head.current() || seen.draft_revision() != draft.revision()))) {
    return absl::AbortedError(
        absl::StrCat(name, ": the draft or the current release has just changed: look again"));
  }
  const auto base =
      storage::Keeps(head, draft.base()) ? store_.releases().WithSchema({name, draft.base()}) : nullptr;
  const auto current = head.current() == 0 ? nullptr : store_.releases().WithSchema({name, head.current()});
  if (head.current() != 0 && current == nullptr) return store_.WhyMissing(name, head.current());

  // A caller without the right could test guesses by comparing secrets.
  const bool may_compare = secrets_.MayReveal(caller, name);
  const auto value_of = [&](const v1::ConfigItem& secret) {
    return may_compare ? secrets_.keys().Decrypt(name, secret) : absl::PermissionDeniedError("");
  };
  std::optional<Candidate> known_base;
  if (base != nullptr || draft.base() == 0) known_base = CandidateOf(base.get());
  absl::StatusOr<v1::ConfigEdit> edit =
      draft.base() == head.current() && !request.drop().empty() && request.keep().empty()
          ? WithoutEdits(found.edit(), CandidateOf(current.get()), request, value_of)
          : RebaseEdit(found.edit(), known_base, CandidateOf(current.get()), request, value_of, conflicts);
  if (!edit.ok()) return edit.status();
  conflicts->set_from(head.current());
  std::vector<std::string> were_in_clear;
  for (const v1::ConfigItem& item : edit->set()) {
    if (item.secret() && !item.has_ciphertext()) were_in_clear.push_back(item.key());
  }
  absl::Status status = secrets_.Show(caller, SecretMode::kWithheld, name, conflicts);
  const auto& parents = edit->parents().parents();
  if (status.ok()) status = rights_.CheckNewParents(caller, name, {parents.begin(), parents.end()});
  if (status.ok() && !request.dry_run()) status = secrets_.Reencrypt(name, &*edit);
  if (!status.ok()) return status;

  DraftChange change{.request = {}, .checked_release = head.current(), .is_rebase = true};
  change.decides_conflict = !request.drop().empty() || !conflicts->items().empty() || conflicts->more() ||
                            conflicts->schema_changed() || conflicts->parents_changed();
  if (const internal::ConfigEditors* editors = protections_.EditorsOf(name, draft.draft()))
    change.rebased_editors = *editors;
  if (!were_in_clear.empty()) change.warnings.push_back(WasInClearWarning(were_in_clear));
  change.request.set_namespace_(name);
  change.request.set_draft(draft.draft());
  change.request.set_author(request.author());
  change.request.set_restart(true);
  *change.request.mutable_edit() = *std::move(edit);
  return change;
}

// --- Rejecting, discarding and reading ---

void Drafts::RejectDraft(const Caller& caller, const v1::RejectDraftRequest& request,
                         Done<v1::RejectDraftResponse> done) {
  absl::Status status = store_.CheckServing(request.namespace_());
  if (status.ok()) status = CheckDraftName(request.draft());
  if (status.ok()) status = CheckConfigText("author", request.author(), config_limits::kAuthorBytes);
  if (status.ok()) status = CheckConfigText("reason", request.reason(), config_limits::kCommentBytes);
  if (status.ok() && absl::StripAsciiWhitespace(request.reason()).empty())
    status = absl::InvalidArgumentError("give a reason, so that the draft's editors know what to change");
  if (!status.ok()) return done(status);
  ConfigCommand command;
  command.set_namespace_(request.namespace_());
  internal::ConfigDraftRejection& rejection = *command.mutable_reject_draft();
  rejection.set_draft(DraftOrDefault(request.draft()));
  rejection.set_author(rights_.AuthorOf(caller, request.author()));
  rejection.set_reason(request.reason());
  rejection.set_draft_revision(request.draft_revision());
  auto answer = [this, name = request.namespace_(), draft = rejection.draft(), done = std::move(done)](
                    auto result, Revision revision) mutable {
    if (result.status() == ConfigStatus(name, ClientError::kConfigConflict)) {
      return done(absl::AbortedError(absl::StrCat(
          name, ": the draft ", draft, " has changed meanwhile, so it is not turned down. Review it again")));
    }
    if (!result.ok()) return done(result.status());
    v1::RejectDraftResponse response;
    *response.mutable_header() = store_.Header(revision);
    *response.mutable_draft() = ShownDraft(name, draft, result->draft(), revision);
    done(std::move(response));
  };
  store_.Propose(caller, std::move(command), std::move(answer));
}

void Drafts::DiscardDraft(const Caller& caller, const v1::DiscardDraftRequest& request,
                          Done<v1::DiscardDraftResponse> done) {
  absl::Status status = store_.CheckServing(request.namespace_());
  if (status.ok()) status = CheckDraftName(request.draft());
  if (!status.ok()) return done(status);
  ConfigCommand command;
  command.set_namespace_(request.namespace_());
  internal::ConfigDraftDiscard& discard = *command.mutable_discard_draft();
  discard.set_draft(DraftOrDefault(request.draft()));
  const absl::StatusOr<int64_t> demanded =
      DemandedRevision(store_.kernel(), request.namespace_(), discard.draft(), request.draft_revision());
  if (!demanded.ok()) return done(demanded.status());
  discard.set_draft_revision(*demanded);
  std::string draft = discard.draft();
  store_.Propose(caller, std::move(command),
                 [this, name = request.namespace_(), draft = std::move(draft), done = std::move(done)](
                     auto result, Revision revision) mutable {
                   if (result.status() == ConfigStatus(name, ClientError::kConfigConflict))
                     return done(DraftHasChanged(name, draft));
                   if (!result.ok()) return done(result.status());
                   v1::DiscardDraftResponse response;
                   *response.mutable_header() = store_.Header(revision);
                   done(std::move(response));
                 });
}

void Drafts::GetDraft(const Caller& caller, v1::GetDraftRequest request, Done<v1::GetDraftResponse> done) {
  const SecretMode mode = SecretModeOf(request);
  ReadDraft(caller, internal::CONFIG_DRAFT, std::move(request),
            [this, caller, mode, done = std::move(done)](absl::StatusOr<v1::GetDraftResponse> found) mutable {
              if (!found.ok()) return done(found.status());
              const std::string& name = found->draft().namespace_();
              absl::Status status = secrets_.Show(caller, mode, name, found->mutable_edit()->mutable_set());
              if (status.ok()) status = secrets_.Show(caller, mode, name, found->mutable_items());
              if (!status.ok()) return done(status);
              const ProtectionFacts facts = protections_.FactsFor(caller, name);
              if (!facts.covers.empty()) *found->mutable_demands() = DemandsOf(facts);
              const std::string obstacle =
                  found->demands().review()
                      ? ReviewObstacle(facts.caller, protections_.EditorsOf(name, found->draft().draft()))
                      : "";
              if (!obstacle.empty()) found->set_review_obstacle(obstacle);
              done(std::move(found));
            });
}

void Drafts::ReadDraft(const Caller& caller, internal::Right right, v1::GetDraftRequest request,
                       Done<v1::GetDraftResponse> done) {
  absl::Status status = CheckConfigNamespace(request.namespace_());
  if (status.ok()) status = CheckDraftName(request.draft());
  if (!status.ok()) return done(status);
  const v1::ReadOptions read = request.read();
  const std::string name = request.namespace_();
  rights_.CheckedBarrier(
      caller, right, name, read,
      [caller, right, this, request = std::move(request), done = std::move(done)](auto header) mutable {
        if (!header.ok()) return done(header.status());
        const std::string draft = DraftOrDefault(request.draft());
        const ConfigNamespace* name_space = store_.catalog().Find(request.namespace_());
        const auto found =
            name_space == nullptr ? decltype(name_space->drafts.end())() : name_space->drafts.find(draft);
        if (name_space == nullptr || found == name_space->drafts.end()) {
          return done(ConfigStatus(request.namespace_(), ClientError::kConfigDraftNotFound));
        }
        v1::GetDraftResponse response;
        *response.mutable_header() = *std::move(header);
        *response.mutable_draft() =
            ShownDraft(name_space->name, draft, found->second.record, found->second.mod_revision);
        const internal::ConfigDraftRecord& record = found->second.record;
        response.mutable_edit()->set_clear(record.clear());
        if (record.has_parents()) *response.mutable_edit()->mutable_parents() = record.parents();
        if (record.has_guard()) *response.mutable_edit()->mutable_guard() = ParseGuard(record.guard());
        if (!name_space->head.guard().empty())
          *response.mutable_guard() = ParseGuard(name_space->head.guard());
        const std::string prefix = storage::ConfigDraftItemKey(name_space->name, draft, {});
        const storage::ScanScope scope = {.space = storage::Space::kSystem, .prefix = prefix};
        store_.records().Read(
            caller, {scope},
            [this, caller, right, at = prefix.size(), with_items = request.items(),
             response = std::move(response), done = std::move(done)](auto records) mutable {
              if (!records.ok()) return done(records.status());
              const absl::Status allowed = rights_.CheckRight(caller, right, response.draft().namespace_());
              if (!allowed.ok()) return done(allowed);
              v1::ConfigEdit* edit = response.mutable_edit();
              for (const auto& [key, value] : *records) {
                internal::ConfigDraftItem item;
                item.ParseFromString(*value);
                if (key.size() == at) {
                  edit->set_schema(item.item().value());
                } else if (item.removed()) {
                  edit->add_remove(item.item().key());
                } else {
                  *edit->add_set() = std::move(*item.mutable_item());
                }
              }
              if (with_items) {
                const v1::ConfigDraft& draft = response.draft();
                const auto base = draft.base() == 0
                                      ? nullptr
                                      : store_.releases().WithSchema({draft.namespace_(), draft.base()});
                if (draft.base() != 0 && base == nullptr) {
                  return done(store_.WhyMissing(draft.namespace_(), draft.base()));
                }
                const Candidate before = CandidateOf(base.get());
                const Candidate after = Edited(before, response.edit());
                for (const v1::ConfigItem* item : after.items()) *response.add_items() = *item;
              }
              done(std::move(response));
            });
      });
}

void Drafts::Diff(const Caller& caller, const v1::DiffReleasesRequest& request,
                  Done<v1::DiffReleasesResponse> done) {
  if (request.from() != 0 || request.to() != 0) {
    return done(absl::InvalidArgumentError("a draft is compared with its base: leave out from and to"));
  }
  v1::GetDraftRequest draft;
  draft.set_namespace_(request.namespace_());
  draft.set_draft(request.draft());
  *draft.mutable_read() = request.read();
  ReadDraft(
      caller, internal::CONFIG_DRAFT, std::move(draft),
      [this, caller, mode = SecretModeOf(request),
       done = std::move(done)](absl::StatusOr<v1::GetDraftResponse> found) mutable {
        if (!found.ok()) return done(found.status());
        const std::string& name = found->draft().namespace_();
        const uint64_t base = found->draft().base();
        const auto content = base == 0 ? nullptr : store_.releases().WithSchema({name, base});
        if (base != 0 && content == nullptr) return done(store_.WhyMissing(name, base));
        v1::DiffReleasesResponse response;
        *response.mutable_header() = found->header();
        response.mutable_diff()->set_from(base);
        const Candidate before = CandidateOf(content.get());
        const Candidate after = Edited(before, found->edit());
        if (found->edit().has_parents()) {
          if (absl::Status status = rights_.CheckNewParents(caller, name, after.parents); !status.ok())
            return done(status);
        }
        AddDifference(before, after, response.mutable_diff());
        if (found->edit().has_guard() && !MessageDifferencer::Equals(found->edit().guard(), found->guard()))
          response.mutable_diff()->set_guard_changed(true);
        const auto has_right = [&](internal::Right right, const std::string& on) {
          return store_.kernel().Allows(caller, storage::Need::Config(right, on));
        };
        if (base == store_.catalog().HeadOf(name).current()) {
          AddInheritedDifference({store_.catalog(), store_.releases()}, name, after, has_right,
                                 response.mutable_diff());
        }
        if (absl::Status status = secrets_.Show(caller, mode, name, response.mutable_diff()); !status.ok())
          return done(status);
        done(std::move(response));
      });
}

}  // namespace cairn::server
