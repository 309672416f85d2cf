#include "server/services/config/service/publication_plan.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/names.h"
#include "common/refused_part.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/services/config/mistakes.h"
#include "server/services/config/names.h"
#include "server/services/config/release_check.h"
#include "server/services/config/rollout/stored_guard.h"
#include "server/services/config/service/rollback_secrets.h"
#include "server/services/config/validation.h"
#include "server/services/config/warnings.h"
#include "server/services/config/xds_settings.h"
#include "storage/tables/config/content.h"
#include "storage/tables/config/deletion.h"
#include "storage/tables/config/limits.h"
#include "storage/tables/config/protection.h"
#include "storage/tables/config/publication.h"
#include "storage/tables/config/rollout_rules.h"

namespace cairn::server {
namespace {

// Each step reads what the steps before it have put into the plan.
struct Planner : PlanSources {
  const PublicationWish& wish;
  PublicationPlan& plan;
  const std::string& name = wish.name;

  bool NeedsFreshState() const {
    const v1::ConfigEdit& edit = *wish.edit;
    if (wish.dry_run || wish.command.has_draft() || wish.command.has_restore() || edit.has_guard())
      return true;
    if (!store.feed().ready() || !store.CheckServing().ok()) return true;
    // A secret must be encrypted before it reaches the log, so the member must know which keys are secrets.
    if (HasUnmarkedItems(edit) || SetsSecrets(edit)) return true;
    // The log does not check the schemas of children.
    if (!store.catalog().ChildrenOf(name).empty()) return true;
    // The log does not check the rights on parents.
    const auto& parents = edit.parents().parents();
    return rights.IsAuthOn() && !rights.NewParents(name, {parents.begin(), parents.end()}).empty();
  }

  absl::Status CheckRight() {
    absl::Status status = rights.CheckRight(wish.caller, wish.right, name);
    // Later rollouts need no right on the service that a guard names, so its author does.
    const v1::RolloutGuard& guard = wish.edit->guard().plan().guard();
    if (!status.ok() || guard.service().empty()) return status;
    return store.kernel().Check(
        wish.caller, storage::Need::Service(internal::SERVICE_READ,
                                            NamespaceOrDefault(guard.service_namespace()), guard.service()));
  }

  absl::Status CheckDraftRevision() {
    const int64_t reviewed = wish.command.draft_revision();
    if (reviewed == 0 || reviewed == wish.draft.revision()) return absl::OkStatus();
    return absl::AbortedError(
        absl::StrCat(name, ": somebody has edited the draft ", wish.command.draft(),
                     " meanwhile, so nothing is published. Review it again: cairn config draft show ", name,
                     " ", wish.command.draft()));
  }

  absl::Status CheckDraftIsNotRejected() {
    if (!wish.draft.has_rejection()) return absl::OkStatus();
    const v1::DraftRejection& rejection = wish.draft.rejection();
    return absl::FailedPreconditionError(absl::StrCat(
        name, ": ", rejection.author().empty() ? "a reviewer" : MessageText(rejection.author()),
        " has turned the draft ", wish.command.draft(), " down: ", QuotedInMessage(rejection.reason()),
        ". Edit it, or ask again with cairn config draft comment"));
  }

  bool ChangesGuard() const {
    return wish.edit->has_guard() && !google::protobuf::util::MessageDifferencer::Equals(
                                         wish.edit->guard(), ParseGuard(plan.head.guard()));
  }

  absl::Status CheckGuardIsAsDrafted() {
    if (!wish.command.has_draft() || plan.head.guard_revision() < wish.draft.revision() || !ChangesGuard())
      return absl::OkStatus();
    return absl::AbortedError(absl::StrCat(name,
                                           ": the guard has changed since the draft's last edit, and the "
                                           "draft would replace it. Set it again with "
                                           "cairn config guard ",
                                           name, " --draft ", wish.command.draft(),
                                           ", and review the draft again"));
  }

  absl::Status CheckBaseIsCurrent() {
    plan.head = store.catalog().HeadOf(name);
    const uint64_t current = plan.head.current();
    if (wish.command.has_draft() && wish.draft.base() != current) {
      return Conflict(wish.draft.base(),
                      absl::StrCat("Move the draft's edits onto it: cairn config draft rebase ", name, " ",
                                   wish.command.draft()));
    }
    const uint64_t base = wish.base.value_or(current);
    return base == current ? absl::OkStatus()
                           : Conflict(base, "Look at the difference, then publish on top of it");
  }

  absl::Status CheckNoRolloutRuns() {
    if (!storage::RolloutRuns(plan.head) || wish.command.abort_rollout() || wish.SetsOnlyGuard())
      return absl::OkStatus();
    const internal::ConfigRolloutRecord& rollout = plan.head.rollout();
    return absl::FailedPreconditionError(absl::StrCat(
        name, ": rollout ", rollout.id(), " of release ", rollout.target(), ", begun by ",
        rollout.author().empty() ? "somebody" : rollout.author(), ", is in step ", rollout.step() + 1, " of ",
        rollout.steps(), ": promote or abort it first, or publish with abort_rollout (--abort-rollout)"));
  }

  absl::Status ComposeRelease() {
    plan.current = Kept(plan.head.current());
    if (plan.head.current() != 0 && plan.current == nullptr) return ConfigIsDamaged();
    plan.before = CandidateOf(plan.current.get());
    plan.command = wish.command;
    if (rights.IsAuthor(wish.caller)) plan.command.set_author_remark(wish.command.author());
    plan.command.set_author(rights.AuthorOf(wish.caller, wish.command.author()));
    plan.command.set_base(plan.head.current());
    plan.command.set_draft_revision(wish.draft.revision());
    if (plan.command.comment().empty()) plan.command.set_comment(wish.draft.comment());
    *plan.command.mutable_editors() = wish.draft.editors();
    return wish.command.has_restore() ? ComposeRollback() : ComposeEdit();
  }

  absl::Status CheckProtection() {
    ProtectionFacts facts = protections.FactsFor(wish.caller, name);
    ProtectedChange change{.emergency = wish.emergency,
                           .draft = wish.command.draft(),
                           .reviewed_revision = wish.command.draft_revision(),
                           .restores = wish.command.restore(),
                           .bake_s = wish.rollout.has_value() ? wish.rollout->bake_s() : 0,
                           .is_repair = wish.rollout.has_value() && wish.rollout->repair()};
    internal::ConfigClearance more;
    if (!facts.covers.empty()) {
      if (wish.has_clients.value_or(false)) facts.is_unread_and_new = false;
      more.set_had_readers(plan.head.current() == 0 && !facts.is_unread_and_new);
      protections.JudgeNewParents(facts, plan.before, plan.after, &change, &more);
      CompareGuards(DemandsOf(facts).min_bake_s(), &change);
      change.editors = protections.EditorsOf(name, change.draft);
      protections.CompareWithHistory(wish.caller, name, plan.before, plan.after, &change);
      Warn(plan, protections.WarnOfNewParents(facts, plan.after));
    }
    // A drafter's dry run, as for a pull request, cannot know who will publish.
    if (wish.right == internal::CONFIG_DRAFT && (!change.keeps_values || change.weakens_guard) &&
        DemandsOf(facts).review()) {
      Warn(plan, {"it is protected, so only a second person or a pipeline's user can release this"});
      facts.has_logins = false;
    }
    absl::Status status = protections.Clear(std::move(facts), wish.command.author(), change, &plan.clearance);
    if (HasSafeChoices()) plan.clearance.MergeFrom(more);
    if (status.ok() && !wish.emergency.empty() && !plan.clearance.has_emergency())
      Warn(plan, {"no protection stops this release, so it does not count as an emergency"});
    // A dry run reports faults of the content first, so that an editor can check a draft before its review.
    if (wish.dry_run) std::swap(status, plan.protection_refusal);
    return status;
  }

  absl::Status CheckSize() {
    using storage::config_limits::kReleaseBytes, storage::config_limits::kReleaseItems;
    const size_t items = plan.after.items().size(), bytes = plan.after.bytes();
    if (items <= kReleaseItems && bytes <= kReleaseBytes) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(name, ": the release would have ", items, " items and ",
                                                   bytes, " bytes: at most ", kReleaseItems, " and ",
                                                   kReleaseBytes, " are allowed; use several namespaces"));
  }

  // An earlier release or a draft can have a secret whose key is gone. No client could read that release.
  absl::Status CheckKeysOfSecrets() {
    for (const auto& [former, item] : ReplacedItems(plan.before, plan.after)) {
      if (!item->secret() || secrets.keys().Has(storage::SecretKeyIdOf(*item))) continue;
      if (former == nullptr || former->ciphertext() != item->ciphertext())
        return absl::FailedPreconditionError(MissingKeyText(name, *item));
    }
    return absl::OkStatus();
  }

  absl::Status CheckRightsOnParents() {
    return rights.CheckNewParents(wish.caller, name, plan.after.parents);
  }

  absl::Status CheckMistakesUnlessForced() {
    for (const auto& [former, stored] : ReplacedItems(plan.before, plan.after)) {
      if (former != nullptr && storage::SameItem(*former, *stored)) continue;
      // The checks are fixed, so a caller learns nothing of use about a secret that it may not read.
      v1::ConfigItem opened = stored->secret() ? *stored : v1::ConfigItem();
      if (stored->secret() && !secrets.Show(name, {}, &opened).ok()) continue;
      const v1::ConfigItem& item = stored->secret() ? opened : *stored;
      absl::Status status = CheckNoConflictInText(item);
      if (name.starts_with(kXdsConfigPrefix)) status.Update(CheckXdsSetting(item));
      if (wish.serves_spring) status.Update(CheckNoPlaceholderInSecret(item));
      if (status.ok() || (former != nullptr && AreEqual()(*former, *stored))) continue;
      if (IsUndo()) break;
      return UnlessForced(
          plan, Refusing(kItemPart + item.key(),
                         absl::FailedPreconditionError(absl::StrCat(
                             name, ": ", status.message(), ". To publish it as it is, add --force"))));
    }
    return absl::OkStatus();
  }

  // An undo stores no new value if it becomes a rollback. A draft's values leave the draft.
  absl::Status DoWithoutRoom() {
    if (wish.lack_of_room.ok()) return absl::OkStatus();
    if (!HasSafeChoices()) return wish.lack_of_room;
    plan.command.set_needs_no_room(true);
    if (wish.command.has_restore()) return absl::OkStatus();
    const Undo undo = FindUndo(store.releases(), name, plan.head, plan.after, AreEqual());
    if (!undo.fits) return wish.lack_of_room;
    if (wish.command.has_draft() || plan.edit.set().empty()) return absl::OkStatus();
    const std::shared_ptr<const ReleaseContent> kept = Kept(undo.release);
    if (kept == nullptr) return wish.lack_of_room;
    const Candidate earlier = CandidateOf(kept.get());
    const bool keeps_secrets =
        HasSameContent(WithCurrentSecrets(earlier, plan.before), plan.after, AreEqual());
    if (!keeps_secrets && !HasSameContent(earlier, plan.after, AreEqual())) return wish.lack_of_room;
    plan.restores_instead = undo.release;
    plan.command.set_keeps_secrets(keeps_secrets);
    return absl::OkStatus();
  }

  absl::Status CollectWarnings() {
    if (wish.command.has_draft() || wish.command.has_restore()) {
      const auto in_clear = marks.WarnOfClearValues(name, plan.before, plan.after);
      if (!in_clear.ok()) return in_clear.status();
      Warn(plan, *in_clear);
    }
    if (name.starts_with(kXdsConfigPrefix)) Warn(plan, XdsWarnings(name, plan.after.items()));
    Warn(plan, SecretChangeWarnings(plan.before, plan.after));
    Warn(plan, SecretValueWarnings(plan.edit));
    Warn(plan, FormatWarnings(plan.edit, plan.before));
    return absl::OkStatus();
  }

  // The last checks may run on another thread, so the plan gets all that they need.
  void PrepareLastChecks() {
    const bool has_schema = !WithSchema(plan).schema.empty();
    CollectHeirs();
    plan.current_has_passed =
        has_schema && plan.restored == nullptr && HasPassedItsSchema(plan.current.get());
    if (has_schema || !plan.heirs.empty()) OpenSecretsForSchema();
    if (wish.dry_run) Preview();
    plan.changes_guard = ChangesGuard();
    plan.document_warnings = wish.document_warnings;
    plan.is_slow =
        has_schema || !plan.heirs.empty() || (!plan.document_warnings.has_value() && HasDocuments(plan.edit));
  }

  static absl::Status CheckDocumentsParse(PublicationPlan& plan) {
    if (!plan.document_warnings.has_value()) {
      if (absl::Status status = CheckEditedDocuments(plan.edit); !status.ok()) return status;
      plan.document_warnings = SpringWarnings(plan.edit);
    }
    Warn(plan, *plan.document_warnings);
    return absl::OkStatus();
  }

  static absl::Status CheckSchemaUnlessForced(PublicationPlan& plan) {
    const Candidate& rules = WithSchema(plan);
    if (rules.schema.empty()) return absl::OkStatus();
    ReleaseToCheck release{rules.schema, rules.nested_schema, plan.edit.has_schema(), plan.for_schema, {}};
    const ReleaseContent* origin = (plan.restored != nullptr ? plan.restored : plan.current).get();
    if (origin != nullptr && !origin->record->forced() && plan.before.schema == plan.after.schema)
      release.accepted = (plan.restored != nullptr ? plan.after : plan.before).items();
    release.trusts_accepted = !release.accepted.empty() && plan.current_has_passed;
    for (const auto& [now, item] : ReplacedItems(plan.before, plan.after)) {
      if (plan.restored == nullptr) break;
      if (now == nullptr || !storage::SameItem(*now, *item)) release.restored_keys.insert(item->key());
    }
    return UnlessForced(plan, CheckRelease(release, &plan.warnings));
  }

  static absl::Status CheckHeirsUnlessForced(PublicationPlan& plan) {
    if (plan.heirs.empty()) return absl::OkStatus();
    Candidate planned = plan.after;
    planned.schema = WithSchema(plan).schema;
    planned.nested_schema = WithSchema(plan).nested_schema;
    // A secret that is stored already must keep its ciphertext, so that it counts as unchanged.
    std::map<std::string_view, const v1::ConfigItem*> opened;
    for (const v1::ConfigItem* item : plan.for_schema) {
      const v1::ConfigItem *stored = planned.Find(item->key()), *former = plan.before.Find(item->key());
      if (former == nullptr || !storage::SameItem(*former, *stored)) opened[item->key()] = item;
    }
    planned.Change(opened);
    for (const Heir& heir : plan.heirs) {
      if (absl::Status status = CheckHeir(heir, planned); !status.ok())
        return UnlessForced(plan, std::move(status));
    }
    return absl::OkStatus();
  }

  static absl::Status CheckRulesOfLog(PublicationPlan& plan) { return plan.preview.status(); }
  static absl::Status CheckProtectionOfDryRun(PublicationPlan& plan) { return plan.protection_refusal; }

 private:
  static bool HasSecrets(const ReleaseContent& release) {
    return std::ranges::any_of(release.record->parts(),
                               [](const auto& part) { return !part.secret_keys().empty(); });
  }

  // A release that has changed the schema can be a rollback, which passes the schema that it replaces. Nor
  // has a schema always seen a secret's value.
  bool HasPassedItsSchema(const ReleaseContent* release) const {
    if (release == nullptr || release->record->forced() || HasSecrets(*release)) return false;
    const Releases::RecordPtr base = store.releases().Record({name, release->record->base()});
    return base != nullptr && base->schema_part() == release->record->schema_part();
  }

  static void Warn(PublicationPlan& plan, const std::vector<std::string>& more) {
    plan.warnings.insert(plan.warnings.end(), more.begin(), more.end());
  }

  static absl::Status UnlessForced(PublicationPlan& plan, absl::Status status) {
    if (!plan.force || !absl::IsFailedPrecondition(status)) return status;
    plan.command.set_forced(true);
    return absl::OkStatus();
  }

  // An undo passes. But the namespace's own clients have never had what a parent has published since.
  void CollectHeirs() {
    plan.heirs = FindHeirs(store, wish.caller, name, plan.after.parents, !WithSchema(plan).schema.empty());
    if (plan.heirs.empty() || HasSameContent(plan.before, plan.after, AreEqual())) return plan.heirs.clear();
    const Undo undo = FindUndo(store.releases(), name, plan.head, plan.after, AreEqual());
    if (!undo.fits) return;
    const auto is_newer = [&undo](const auto& release) {
      return release != nullptr && release->record->revision() > undo.undone_revision;
    };
    std::erase_if(plan.heirs, [&](const Heir& heir) {
      return !heir.is_own || std::ranges::none_of(heir.after.releases, is_newer);
    });
  }

  void CompareGuards(uint32_t min_bake_s, ProtectedChange* change) const {
    const v1::ConfigGuard before = ParseGuard(plan.head.guard());
    const v1::ConfigGuard& after = wish.edit->has_guard() ? wish.edit->guard() : before;
    const v1::RolloutPlan guarded = PlanOfGuard(after);
    // Without a guard, a release needs no rollout. A folder removes a guard that has its name.
    change->weakens_guard = (before.has_plan() && !after.has_plan()) || after.folder() != before.folder() ||
                            Weakens(guarded, PlanOfGuard(before));
    if (after.plan().bake_s() > 0 || !after.plan().steps().empty()) change->guard_bake_s = guarded.bake_s();
    change->evades_guard = after.has_plan() && (!wish.rollout.has_value() ||
                                                Weakens(*wish.rollout, PlanOfGuard(after, {}, min_bake_s)));
  }

  // False during the upgrade from the previous release.
  bool HasSafeChoices() const { return store.kernel().store().level() >= storage::Level::kSafeChoices; }

  std::function<bool(const v1::ConfigItem&, const v1::ConfigItem&)> AreEqual() const {
    return std::bind_front(&Secrets::KnowsEqual, &secrets, std::cref(wish.caller), std::cref(name));
  }

  bool IsUndo() const { return FindUndo(store.releases(), name, plan.head, plan.after, AreEqual()).fits; }

  // A rollback must pass today's schema, and not the one that it restores. Under a protection, a bad schema
  // would then block the undo, which is the only change that one person may make.
  static const Candidate& WithSchema(const PublicationPlan& plan) {
    return plan.restored != nullptr && !plan.clearance.undo() ? plan.before : plan.after;
  }

  std::shared_ptr<const ReleaseContent> Kept(uint64_t number) const {
    return storage::Keeps(plan.head, number) ? store.releases().WithSchema({name, number}) : nullptr;
  }

  absl::Status Conflict(uint64_t base, const std::string& next_step) const {
    std::string text = absl::StrCat(name, ": release ", plan.head.current(),
                                    " is current, and this is based on ", base, ". ");
    const auto from = Kept(base), to = Kept(plan.head.current());
    if ((base == 0 || from != nullptr) && to != nullptr) {
      v1::ConfigDiff diff;
      AddDifference(from.get(), to.get(), &diff);
      absl::StrAppend(&text, "Since then ", to->record->author().empty() ? "somebody" : to->record->author(),
                      " published, last of all: ", SummaryOf(diff), ". ");
    }
    return absl::AbortedError(text + next_step);
  }

  absl::Status ComposeEdit() {
    plan.edit = *wish.edit;
    if (plan.edit.has_guard()) plan.command.set_guard(StoredGuard(plan.edit.guard()));
    plan.edit.clear_guard();
    // A draft's secrets are marked and encrypted already.
    if (!wish.command.has_draft()) {
      const auto of_marks = marks.Mark(name, "", &plan.edit);
      if (!of_marks.ok()) return of_marks.status();
      Warn(plan, *of_marks);
      *plan.command.mutable_edit() = plan.edit;
      const auto former = [this](const std::string& key) { return plan.before.Find(key); };
      absl::Status encrypted = secrets.Encrypt(wish.caller, name, former, plan.command.mutable_edit());
      if (!encrypted.ok()) return encrypted;
    }
    plan.after = Edited(plan.before, plan.command.has_edit() ? plan.command.edit() : plan.edit);
    plan.command.set_nested_schema(!plan.edit.schema().empty());
    if (plan.command.nested_schema()) plan.after.nested_schema = true;
    return absl::OkStatus();
  }

  void WarnOfInheritedSecrets() {
    if (SameParents(plan.before.parents, plan.after.parents)) return;
    const auto has_secrets = [this](const std::string& of) {
      return of != name && !store.catalog().HeadOf(of).secret_keys().empty();
    };
    if (std::ranges::any_of(store.catalog().AncestryOf(name), has_secrets))
      Warn(plan, {"the parents go back too, so inherited secrets may vanish or get earlier values: check "
                  "cairn config parents " +
                  name});
  }

  absl::Status ComposeRollback() {
    using Choice = PublicationWish::Secrets;
    plan.restored = Kept(wish.command.restore());
    if (plan.restored == nullptr) return store.WhyMissing(name, wish.command.restore());
    plan.after = CandidateOf(plan.restored.get());
    plan.older_secrets = OlderSecrets(plan.after, plan.before, AreEqual());
    WarnOfInheritedSecrets();
    if (wish.secrets == Choice::kUndecided) {
      if (absl::Status status = CheckSecretsMayStay(store, *plan.restored, plan.before, AreEqual());
          !status.ok())
        return status;
      if (!plan.older_secrets.empty())
        Warn(plan, {"these secrets keep their current values: " + KeysInMessage(plan.older_secrets)});
    }
    // This counts a secret that was only encrypted again, because its earlier key may be gone.
    const auto never = [](const v1::ConfigItem&, const v1::ConfigItem&) { return false; };
    if (wish.secrets == Choice::kRestore || OlderSecrets(plan.after, plan.before, never).empty())
      return absl::OkStatus();

    plan.after = WithCurrentSecrets(plan.after, plan.before);
    if (plan.command.comment().empty())
      plan.command.set_comment(absl::StrCat("release ", wish.command.restore(), " with the current secrets"));
    if (HasSafeChoices()) {
      plan.command.set_keeps_secrets(true);
    } else {
      *plan.command.mutable_edit() = EditBetween(plan.before, plan.after);
      plan.command.set_nested_schema(plan.command.edit().has_schema() && plan.after.nested_schema);
    }
    return absl::OkStatus();
  }

  // The schema sees only the values that the caller has sent or may read. A caller could otherwise learn a
  // secret by trying schemas with patterns.
  void OpenSecretsForSchema() {
    plan.for_schema = plan.after.items();
    const auto brings_secret = [](const auto& replaced) { return replaced.second->secret(); };
    if ((plan.current == nullptr || !HasSecrets(*plan.current)) &&
        std::ranges::none_of(ReplacedItems(plan.before, plan.after), brings_secret))
      return;
    const Candidate sent = wish.command.has_draft() ? Candidate() : Edited({}, plan.edit);
    const bool may_reveal = secrets.MayReveal(wish.caller, name);
    bool has_warned = WithSchema(plan).schema.empty();
    for (const v1::ConfigItem*& item : plan.for_schema) {
      if (!item->secret()) continue;
      if (const v1::ConfigItem* in_clear = sent.Find(item->key())) {
        item = in_clear;
      } else if (may_reveal && secrets.Show(name, {}, &plan.opened.emplace_back(*item)).ok()) {
        item = &plan.opened.back();
      } else if ((plan.edit.has_schema() || item->release() == 0) && !std::exchange(has_warned, true)) {
        plan.warnings.push_back(absl::StrCat("the schema has not checked the secret ",
                                             QuotedInMessage(item->key()),
                                             ", because that needs the right config reveal and the key"));
      }
    }
  }

  // Runs the log's own rules on this member's copy. The parts that they read are held by the plan.
  void Preview() {
    const storage::PublicationReads reads{
        .head = [this](const std::string& of) { return store.catalog().HeadOf(of); },
        .release =
            [this](const std::string& of, uint64_t number) {
              const Releases::RecordPtr record = store.releases().Record({of, number});
              return record == nullptr ? std::nullopt : std::optional(*record);
            },
        .part =
            [this](uint64_t id) {
              return std::make_shared<const std::string>(
                  store.releases().Part(name, id)->SerializeAsString());
            }};
    const ClientError error =
        storage::PreviewPublication(name, plan.command, plan.edit, reads, &*plan.preview);
    if (error != ClientError::kOk) plan.preview = ConfigStatus(name, error);
    if (plan.preview.ok() && !plan.preview->unchanged())
      storage::MarkRelease(plan.clearance, plan.preview->mutable_release());
  }
};

}  // namespace

bool PublicationWish::SetsOnlyGuard() const {
  return edit->has_guard() && edit->set().empty() && edit->remove().empty() && !edit->clear() &&
         !edit->has_parents() && !edit->has_schema() && !command.has_draft() && !command.abort_rollout() &&
         command.steps() == 0;
}

// Publisher has checked the request's form, a rollout's plan and their rights before. Afterwards, the checks
// of every write apply, such as quotas, and so does the limit on the history.
PlanOutcome PlanPublication(const PlanSources& sources, const PublicationWish& wish) {
  auto plan = std::make_shared<PublicationPlan>();
  plan->force = wish.force;
  Planner planner{sources, wish, *plan};
  // Other publications may start from old state, because the log refuses a command with an outdated base.
  if (!wish.caught_up && planner.NeedsFreshState()) return MustCatchUp{};

  if (!wish.has_clients.has_value() && sources.protections.DependsOnClients(wish.name))
    return MustCountClients{};

  constexpr absl::Status (Planner::* kSteps[])() = {
      &Planner::CheckRight,               // The caller may publish in this namespace.
      &Planner::CheckDraftRevision,       // The draft is as the caller has reviewed it.
      &Planner::CheckDraftIsNotRejected,  // No reviewer has turned it down.
      &Planner::CheckBaseIsCurrent,       // Nobody has published since the caller or the draft began.
      &Planner::CheckGuardIsAsDrafted,    // Nor has anybody changed a guard that the draft replaces.
      &Planner::CheckNoRolloutRuns,       // Or the caller aborts it.
      &Planner::ComposeRelease,      // Its sources exist, and its secrets are not blank and can be encrypted.
      &Planner::CheckProtection,     // It has the review and the bake that it needs, or is exempt.
      &Planner::CheckSize,           // The items and bytes fit one release.
      &Planner::CheckKeysOfSecrets,  // Members can decrypt each secret that it brings.
      &Planner::CheckRightsOnParents,       // The caller may read what new parents would show.
      &Planner::CheckMistakesUnlessForced,  // Clients would get the new values as they are meant.
      &Planner::DoWithoutRoom,              // After a refusal for room, only an undo goes on.
      &Planner::CollectWarnings,
  };
  for (const auto step : kSteps) {
    absl::Status status = (planner.*step)();
    // Old state may be the only reason for a refusal.
    if (!status.ok()) return wish.caught_up ? PlanOutcome(std::move(status)) : MustCatchUp{};
  }
  planner.PrepareLastChecks();
  plan->last_checks = {
      Planner::CheckDocumentsParse,      // New documents and a new schema are well formed.
      Planner::CheckSchemaUnlessForced,  // The whole release satisfies its schema.
      Planner::CheckHeirsUnlessForced,   // So do the values that it passes on.
      Planner::CheckRulesOfLog,  // Parents exist and form no cycle. Outside dry runs, the log checks it.
      Planner::CheckProtectionOfDryRun,
  };
  // The current release stays, also if it was forced past its schema.
  if (wish.SetsOnlyGuard()) plan->last_checks = {Planner::CheckRulesOfLog, Planner::CheckProtectionOfDryRun};
  return plan;
}

absl::Status PublicationPlan::RunLastChecks() {
  for (const auto check : last_checks) {
    if (absl::Status status = check(*this); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::server
