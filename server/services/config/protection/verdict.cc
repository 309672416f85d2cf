#include "server/services/config/protection/verdict.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/refused_part.h"

namespace cairn::server {
namespace {

// A rule that the change does not meet.
struct UnmetRule {
  const Cover* cover = nullptr;
  std::string rule;
  std::string next_step;  // may be empty
};

// A login without a JWT can be any person of its user, for example with the team's token.
bool MayBeSamePerson(const internal::ConfigPerson& a, const internal::ConfigPerson& b) {
  if (a.issuer_url().empty() || b.issuer_url().empty()) return a.user() == b.user();
  return a.issuer_url() == b.issuer_url() && a.subject() == b.subject();
}

// Returns null if the caller needs no second person.
const Cover* DemandingReview(const ProtectionFacts& facts) {
  const auto found = std::ranges::find_if(facts.covers, [&facts](const Cover& cover) {
    return cover.protection->review() &&
           std::ranges::count(cover.protection->pipeline_users(), facts.caller.user()) == 0;
  });
  return !facts.has_logins || found == facts.covers.end() ? nullptr : &*found;
}

// Returns the protection with the longest bake, or null if none is needed.
const Cover* DemandingBake(const ProtectionFacts& facts) {
  const auto longest = std::ranges::max_element(
      facts.covers, {}, [](const Cover& cover) { return cover.protection->min_bake_s(); });
  const bool is_needed =
      !facts.is_unread_and_new && longest != facts.covers.end() && longest->protection->min_bake_s() > 0;
  return is_needed ? &*longest : nullptr;
}

std::string BakeText(const Cover& cover) {
  return absl::FormatDuration(absl::Seconds(cover.protection->min_bake_s()));
}

std::optional<UnmetRule> CheckReview(const ProtectionFacts& facts, const ProtectedChange& change) {
  const Cover* cover = DemandingReview(facts);
  if (cover == nullptr) return std::nullopt;
  if (change.draft.empty()) {
    const Cover* baking = DemandingBake(facts);
    return UnmetRule{
        cover,
        absl::StrCat("a second person must release a draft",
                     baking == nullptr ? "" : ", with a bake of at least " + BakeText(*baking)),
        absl::StrCat(
            change.restores == 0 ? "repeat the change with"
                                 : absl::StrCat("cairn config rollback ", facts.name, " ", change.restores),
            " --draft NAME, and ask another person to run cairn config draft show ", facts.name, " NAME")};
  }
  const std::string draft = absl::StrCat(facts.name, " ", change.draft);
  if (const std::string obstacle = ReviewObstacle(facts.caller, change.editors); !obstacle.empty()) {
    return UnmetRule{cover, obstacle,
                     change.editors == nullptr
                         ? absl::StrCat("cairn config draft restart ", draft, ", and repeat its edits")
                         : "ask another person to run cairn config draft show " + draft};
  }
  if (!change.changed_parent.empty()) {
    return UnmetRule{
        cover,
        absl::StrCat("the new parent ", change.changed_parent, " has changed since the draft's last edit"),
        "ask an editor to set the draft's parents again, or to pin a release, and review it again"};
  }
  if (change.reviewed_revision != 0) return std::nullopt;
  return UnmetRule{
      cover, "you must name the revision of the draft that you have reviewed",
      absl::StrCat("read cairn config draft show ", draft, ", and pass its revision as --draft-revision")};
}

std::optional<UnmetRule> CheckBake(const ProtectionFacts& facts, const ProtectedChange& change) {
  const Cover* cover = DemandingBake(facts);
  if (cover == nullptr) return std::nullopt;
  const std::string bake = BakeText(*cover);
  if (change.bake_s >= cover->protection->min_bake_s()) {
    if (!change.is_repair) return std::nullopt;
    return UnmetRule{cover, "a repair could skip the bake of " + bake, "leave out --repair"};
  }
  const bool is_edit = change.restores == 0 && change.draft.empty();
  const std::string content =
      is_edit                ? "NAME"
      : change.restores != 0 ? absl::StrCat("--to ", change.restores)
      : change.reviewed_revision == 0
          ? change.draft
          : absl::StrCat(change.draft, " --draft-revision ", change.reviewed_revision);
  return UnmetRule{cover, "a release must be a rollout with a bake of at least " + bake,
                   absl::StrCat(is_edit ? "repeat the change with --draft NAME, and run " : "",
                                "cairn config rollout start ", facts.name, " ", content, " --bake ", bake)};
}

// Whoever needs no second person could weaken the guard anyway.
std::optional<UnmetRule> CheckFollowsGuard(const ProtectionFacts& facts, const ProtectedChange& change) {
  const Cover* cover = DemandingReview(facts);
  if (cover == nullptr || !change.evades_guard || facts.is_unread_and_new) return std::nullopt;
  return UnmetRule{
      cover, "a release must be a rollout that follows the namespace's guard",
      absl::StrCat("cairn config rollout start ", facts.name, " ", change.draft, " --draft-revision ",
                   change.reviewed_revision,
                   ", with no other option. Or ask an editor to put another guard into the draft")};
}

std::optional<UnmetRule> CheckNewGuard(const ProtectionFacts& facts, const ProtectedChange& change) {
  if (!change.weakens_guard) return std::nullopt;
  if (std::optional<UnmetRule> review = CheckReview(facts, change)) {
    review->rule = "this may weaken its guard, so " + review->rule;
    return review;
  }
  const Cover* cover = DemandingBake(facts);
  if (cover == nullptr || change.guard_bake_s.value_or(UINT32_MAX) >= cover->protection->min_bake_s())
    return std::nullopt;
  return UnmetRule{cover, "its guard needs a bake of at least " + BakeText(*cover),
                   "give the guard that bake"};
}

std::optional<UnmetRule> CheckAge(const ProtectionFacts& facts, const ProtectedChange& change) {
  const Cover* cover = DemandingBake(facts);
  if (cover == nullptr) return std::nullopt;
  const absl::Duration left = absl::Seconds(cover->protection->min_bake_s()) - change.rollout_age;
  if (left <= absl::ZeroDuration()) return std::nullopt;
  return UnmetRule{cover,
                   absl::StrCat("a rollout must be ", BakeText(*cover), " old before somebody promotes it"),
                   "repeat the command in " + absl::FormatDuration(absl::Ceil(left, absl::Seconds(1)))};
}

std::optional<UnmetRule> FindUnmetRule(const ProtectionFacts& facts, const ProtectedChange& change) {
  switch (change.kind) {
    case ProtectedChange::Kind::kPublication: {
      if (!change.rolling_parent.empty()) {
        return UnmetRule{&facts.covers.front(),
                         absl::StrCat("the new parent ", change.rolling_parent,
                                      " has a rollout that the protection has not judged"),
                         absl::StrCat("let that rollout end or run cairn config rollout abort ",
                                      change.rolling_parent, ", then set the parents again")};
      }
      for (const auto check : {CheckReview, CheckFollowsGuard}) {
        if (std::optional<UnmetRule> unmet = check(facts, change)) return unmet;
      }
      return CheckBake(facts, change);
    }
    case ProtectedChange::Kind::kPromotion:
      return CheckAge(facts, change);
    case ProtectedChange::Kind::kDeletion:
      return UnmetRule{&facts.covers.front(), "no rollback could undo its deletion", ""};
    case ProtectedChange::Kind::kShorterHistory:
      return UnmetRule{&facts.covers.front(), "a shorter history could lack the release that an undo needs",
                       ""};
  }
  return std::nullopt;
}

std::string CauseOf(const Cover& cover) {
  if (cover.path == Cover::Path::kScope) return "";
  if (cover.path == Cover::Path::kSpring) return ", because Spring applications there read it";
  return absl::StrCat(", because ", cover.child.empty() ? "a namespace that you may not read" : cover.child,
                      " gets its values");
}

absl::Status RefuseByProtection(const ProtectionFacts& facts, const ProtectedChange& change,
                                const UnmetRule& unmet, const Undo& undo) {
  std::string text = absl::StrCat(facts.name, " is protected by ", unmet.cover->protection->scope(),
                                  CauseOf(*unmet.cover), ": ", unmet.rule);
  if (change.restores != 0 && undo.is_used_up)
    absl::StrAppend(&text,
                    ". The last change was an undo, so going back again needs the same as any release");
  if (!undo.changed_parent.empty())
    absl::StrAppend(&text, ". This is no undo, because the parent ", undo.changed_parent,
                    " has changed meanwhile");
  if (undo.was_never_inherited && change.restores != 0)
    absl::StrAppend(
        &text, ". This is no undo, because no protected namespace is known to have had the earlier values");
  absl::StrAppend(&text, kBeforeNextStep);
  if (change.restores != 0 && undo.release != 0) {
    absl::StrAppend(&text, "to undo only the last change, run cairn config rollback ", facts.name, " ",
                    undo.release, undo.must_keep_secrets ? " --keep-secrets" : "", ". Otherwise: ");
  }
  absl::StrAppend(&text, unmet.next_step, unmet.next_step.empty() ? "" : ". In an emergency, ",
                  "add --emergency REASON, which needs the right config approve");
  return Refusing(kProtectionPart, absl::FailedPreconditionError(text));
}

}  // namespace

// The first line that applies decides.
absl::StatusOr<internal::ConfigClearance> JudgeProtectedChange(const ProtectionFacts& facts,
                                                               const ProtectedChange& change) {
  internal::ConfigClearance clearance;
  if (facts.covers.empty()) return clearance;
  clearance.set_keeps_values(change.keeps_values);
  const std::optional<UnmetRule> of_guard = CheckNewGuard(facts, change);
  if (change.keeps_values && !of_guard.has_value()) return clearance;
  // A release that meets the rules gets no mark even if it goes back, so one person can still undo it.
  const std::optional<UnmetRule> unmet = of_guard.has_value() ? of_guard : FindUnmetRule(facts, change);
  if (!unmet.has_value()) return clearance;
  const Undo undo = of_guard.has_value() ? Undo() : change.find_undo();
  // A pipeline makes a repair of each revert by itself. If only that is amiss, one person can still go back.
  ProtectedChange without_repair = change;
  without_repair.is_repair = false;
  clearance.set_undo(undo.fits && FindUnmetRule(facts, without_repair).has_value());
  if (undo.fits) return clearance;
  if (change.emergency.empty()) return RefuseByProtection(facts, change, *unmet, undo);
  clearance.mutable_emergency()->set_reason(change.emergency);
  clearance.mutable_emergency()->set_author(facts.caller.shown());
  return clearance;
}

v1::ConfigDemands DemandsOf(const ProtectionFacts& facts) {
  v1::ConfigDemands demands;
  for (const Cover& cover : facts.covers) demands.add_protections(cover.protection->scope());
  demands.set_review(DemandingReview(facts) != nullptr);
  if (const Cover* cover = DemandingBake(facts)) demands.set_min_bake_s(cover->protection->min_bake_s());
  return demands;
}

std::string ReviewObstacle(const internal::ConfigPerson& caller, const internal::ConfigEditors* editors) {
  if (editors == nullptr)
    return "the draft's editors are unknown, because it was written without a login, before the upgrade, or "
           "by more than 16 people";
  if (caller.user().empty()) return "the second person must log in";
  for (const internal::ConfigPerson& editor : editors->persons()) {
    if (!MayBeSamePerson(editor, caller)) continue;
    return editor.issuer_url().empty() == caller.issuer_url().empty()
               ? "you have edited the draft, so another person must release it"
               : absl::StrCat(
                     "the user ", caller.user(),
                     " has edited the draft, and a login without single sign-on may be any of its people");
  }
  return "";
}

}  // namespace cairn::server
