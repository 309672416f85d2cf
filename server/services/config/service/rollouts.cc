#include "server/services/config/service/rollouts.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "server/services/config/report_questions.h"
#include "server/services/config/rollout/plan.h"
#include "server/services/config/secrets/secret_reasons.h"
#include "server/services/config/service/shown.h"

namespace cairn::server {

using internal::ConfigCommand;
using storage::Revision;

namespace {

using Move = internal::ConfigRolloutMove;

// A child's client is described as "ID of NAMESPACE: REASON" (RolloutRuns). An id can be any text,
// so every " of " counts.
bool NamesHiddenConfig(const std::string& rejection, const Visible& visible) {
  constexpr std::string_view kOf = " of ";
  for (size_t at = rejection.find(kOf); at != std::string::npos; at = rejection.find(kOf, at + 1)) {
    const size_t begin = at + kOf.size();
    const std::string name = rejection.substr(begin, rejection.find(':', begin) - begin);
    if (CheckConfigNamespace(name).ok() && !visible.Config(name)) return true;
  }
  return false;
}

void HideChildren(const Visible& visible, v1::Rollout* rollout) {
  if (rollout->has_concerned_child() && !visible.Config(rollout->concerned_child()))
    rollout->clear_concerned_child();
  auto& canaries = *rollout->mutable_canaries();
  canaries.erase(std::remove_if(canaries.begin(), canaries.end(),
                                [&visible](const auto& one) { return !visible.Config(one.namespace_()); }),
                 canaries.end());
  std::set<std::string> seen;  // Several members may have found a service.
  auto& services = *rollout->mutable_services();
  const auto is_surplus = [&](const v1::RolloutService& one) {
    return !visible.Config(one.namespace_()) || seen.size() == storage::config_limits::kCanariesShown ||
           !seen.insert(one.SerializeAsString()).second;
  };
  services.erase(std::remove_if(services.begin(), services.end(), is_surplus), services.end());
  auto& rejections = *rollout->mutable_rejections();
  const auto is_hidden = [&visible](const std::string& one) { return NamesHiddenConfig(one, visible); };
  rejections.erase(std::remove_if(rejections.begin(), rejections.end(), is_hidden), rejections.end());
}

// Returns why the move does not fit the rollout that runs.
absl::Status CheckMove(const ConfigNamespace& name_space, Move::Kind kind, const MoveTerms& terms) {
  const std::optional<uint32_t> from_step = terms.from_step;
  const internal::ConfigRolloutRecord& rollout = name_space.head.rollout();
  const uint32_t step = rollout.step();
  if (from_step.has_value() && *from_step != step) {
    return absl::FailedPreconditionError(
        absl::StrCat("the rollout is in step ", step + 1, ", and not in step ", uint64_t{*from_step} + 1));
  }
  if ((kind == Move::PAUSE || kind == Move::RESUME) && name_space.bake_s == 0) {
    return absl::FailedPreconditionError(
        "this rollout has no clock, and advances only when somebody promotes it");
  }
  const storage::RolloutSum sum = name_space.RolloutTotals();
  const bool needs_safety = (kind == Move::PROMOTE || kind == Move::COMPLETE) && !terms.force;
  if (needs_safety && sum.rejected() > 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(sum.rejected(), " of ", sum.selected(),
                     " clients reject the release: see why with cairn config rollout status, and abort, or "
                     "promote with --force"));
  }
  if (needs_safety && DeparturesCouldBreak(name_space.guard, sum)) {
    return absl::FailedPreconditionError(
        absl::StrCat(sum.undecided(),
                     " of its clients have just left, and their loss would break the guard: wait 15 "
                     "seconds, or promote with --force"));
  }
  const internal::ConfigRolloutProgress& progress = name_space.RolloutProgress();
  const bool is_fresh = progress.step() != step || progress.baked_ms() < config_limits::kFreshStepMs;
  if (kind == Move::PROMOTE && !from_step.has_value() && name_space.bake_s > 0 &&
      rollout.moved_by() == kBakeAuthor && is_fresh) {
    return absl::FailedPreconditionError(absl::StrCat("the clock has just begun step ", step + 1,
                                                      ": to end that step too, promote with --from-step ",
                                                      step + 1));
  }
  return absl::OkStatus();
}

template <typename Request>
Move AskedMove(const Request& request, Move::Kind kind) {
  Move move;
  move.set_kind(kind);
  move.set_id(request.id());
  move.set_author(request.author());
  return move;
}

}  // namespace

Rollouts::Rollouts(ConfigStore& store, ConfigRights& rights, const Secrets& secrets,
                   ProtectionChecks& protections, RolloutDesk::Clients clients, MemberQueries& queries,
                   RolloutDesk::Sources sources)
    : store_(store),
      rights_(rights),
      secrets_(secrets),
      protections_(protections),
      queries_(queries),
      survey_(store, clients, queries),
      desk_(store.kernel(), store.catalog(), clients, std::move(sources),
            std::bind_front(&ConfigStore::ProposeUnwaited, &store),
            [this](raft::NodeId member, const ClientReport& applied) {
              queries_.Ask(
                  member,
                  applied.user.has_value() ? QueryKind::kConfigTakeBackOfUser : QueryKind::kConfigTakeBack,
                  QuestionOf(applied), config_limits::kMemberTimeLimit,
                  [](const absl::StatusOr<std::string>&) {});
            }) {}

void Rollouts::PromoteRollout(const Caller& caller, const v1::PromoteRolloutRequest& request,
                              Done<v1::GetRolloutResponse> done) {
  MoveRollout(caller, request.namespace_(),
              AskedMove(request, request.complete() ? Move::COMPLETE : Move::PROMOTE),
              {request.has_step() ? std::optional(request.step()) : std::nullopt, request.force(),
               request.has_emergency() ? std::optional(request.emergency()) : std::nullopt},
              std::move(done));
}

void Rollouts::PauseRollout(const Caller& caller, const v1::PauseRolloutRequest& request,
                            Done<v1::GetRolloutResponse> done) {
  MoveRollout(caller, request.namespace_(), AskedMove(request, request.resume() ? Move::RESUME : Move::PAUSE),
              {}, std::move(done));
}

void Rollouts::AbortRollout(const Caller& caller, const v1::AbortRolloutRequest& request,
                            Done<v1::GetRolloutResponse> done) {
  Move move = AskedMove(request, Move::ABORT);
  move.set_reason(request.reason());
  MoveRollout(caller, request.namespace_(), std::move(move), {}, std::move(done));
}

void Rollouts::MoveRollout(const Caller& caller, const std::string& name, Move move, MoveTerms terms,
                           Done<v1::GetRolloutResponse> done) {
  absl::Status status = CheckConfigText("author", move.author(), config_limits::kAuthorBytes);
  if (status.ok()) status = CheckConfigText("reason", move.reason(), config_limits::kReasonBytes);
  if (status.ok()) status = CheckEmergencyReason(terms.emergency.has_value(), terms.emergency.value_or(""));
  if (status.ok()) status = CheckConfigNamespace(name);
  if (!status.ok()) return done(status);
  move.set_author(rights_.AuthorOf(caller, move.author()));
  // Which rollout is under way, and in which step: a promotion is of what the caller could see. A further
  // attempt therefore keeps both.
  auto plan = [this, caller, name, terms = std::move(terms), move = std::move(move),
               is_first_attempt = true]() mutable -> absl::StatusOr<ConfigCommand> {
    const ConfigNamespace* name_space = store_.catalog().Find(name);
    if (name_space == nullptr) return ConfigStatus(name, ClientError::kConfigNotFound);
    if (!name_space->rolling_out()) return ConfigStatus(name, ClientError::kConfigNoRollout);
    if (absl::Status fits = CheckMove(*name_space, move.kind(), terms); !fits.ok())
      return ConfigStatus(name, fits);
    if (move.id() == 0) move.set_id(name_space->head.rollout().id());
    if (std::exchange(is_first_attempt, false)) move.set_step(name_space->head.rollout().step());
    if (move.id() != name_space->head.rollout().id())
      return ConfigStatus(name, ClientError::kConfigNoRollout);
    ConfigCommand command;
    command.set_namespace_(name);
    *command.mutable_move_rollout() = move;
    if (move.kind() != Move::PROMOTE && move.kind() != Move::COMPLETE) return command;
    const v1::Rollout shown = ShownRollout(store_.catalog(), name, name_space->head);
    if (const std::string concern = shown.rejected() > 0 ? "clients rejected it" : shown.concern();
        !concern.empty())
      command.mutable_move_rollout()->set_reason("warning: promoted by hand, although " + concern);
    if (absl::Status cleared = ClearPromotion(caller, *name_space, terms, &command); !cleared.ok())
      return cleared;
    return command;
  };
  protections_.PlanAndPropose(
      caller, internal::CONFIG_ROLLOUT, name, std::move(plan),
      [this, caller, name, done = std::move(done)](auto result, Revision revision) mutable {
        if (!result.ok()) return done(result.status());
        v1::GetRolloutResponse response;
        *response.mutable_header() = store_.Header(revision);
        *response.mutable_rollout() = Shown(name, result->head(), caller);
        done(std::move(response));
      });
}

absl::Status Rollouts::ClearPromotion(const Caller& caller, const ConfigNamespace& name_space,
                                      const MoveTerms& terms, ConfigCommand* command) {
  const internal::ConfigRolloutRecord& rollout = name_space.head.rollout();
  ProtectionFacts facts = protections_.FactsFor(caller, name_space.name);
  ProtectedChange change{.kind = ProtectedChange::Kind::kPromotion,
                         .emergency = terms.emergency.value_or(""),
                         .rollout_age = absl::Milliseconds(store_.WallClockMs() - rollout.time_ms())};
  const auto content = [&](uint64_t number) {
    return facts.covers.empty() || number == 0 ? nullptr
                                               : store_.releases().WithSchema({name_space.name, number});
  };
  const auto base = content(rollout.base()), target = content(rollout.target());
  const Candidate before = CandidateOf(base.get()), after = CandidateOf(target.get());
  if (target != nullptr) {
    protections_.CompareWithHistory(caller, name_space.name, before, after, &change);
    // Whoever has begun the rollout may have had the right to compare secrets, which this caller lacks.
    if (target->record->undo()) change.find_undo = [] { return Undo{.fits = true}; };
  }
  return protections_.Clear(std::move(facts), command->move_rollout().author(), change,
                            command->mutable_clearance());
}

v1::Rollout Rollouts::Shown(const std::string& name, const internal::ConfigHead& head, const Caller& caller,
                            bool reveal_reasons, const RolloutCensus* census) const {
  v1::Rollout shown = ShownRollout(store_.catalog(), name, head);
  if (census != nullptr) shown.mutable_services()->MergeFrom(census->services);
  HideChildren(store_.kernel().VisibleTo(caller, internal::CONFIG_READ), &shown);
  for (std::string& rejection : *shown.mutable_rejections())
    ShowReason(secrets_, caller, reveal_reasons, &rejection);
  return shown;
}

RolloutTroubles Rollouts::Troubles() const {
  RolloutTroubles troubles;
  for (const auto& [name, name_space] : store_.catalog().namespaces()) {
    if (!name_space.rolling_out()) continue;
    const storage::RolloutSum sum = name_space.RolloutTotals();
    const v1::RolloutWait wait = name_space.RolloutProgress().wait();
    troubles.lost_clients += sum.lost();
    troubles.unhealthy_instances += sum.unhealthy();
    troubles.without_clients += wait == v1::ROLLOUT_WAIT_NO_CLIENT || wait == v1::ROLLOUT_WAIT_NOT_APPLIED;
    troubles.waiting += name_space.RolloutWaits();
  }
  return troubles;
}

}  // namespace cairn::server
