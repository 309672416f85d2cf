#include "server/services/config/service/publisher.h"

#include <utility>

#include "common/names/names.h"
#include "common/refused_part.h"
#include "server/services/config/limits.h"
#include "server/services/config/metrics/terms.h"
#include "server/services/config/names.h"
#include "server/services/config/rollout/plan.h"
#include "server/services/config/rollout/stored_guard.h"
#include "server/services/config/service/shown.h"
#include "storage/tables/config/config_rules.h"

namespace cairn::server {

namespace {

// Each full quota, store or share has this code, and so has overload.
bool SaysNoRoom(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && status != ConfigStatus("", ClientError::kTooManyRequests) &&
         status != ConfigStatus("", ClientError::kRateLimit);
}

}  // namespace

struct Publisher::Call : PublicationWish {
  explicit Call(Publisher& owner) : publisher(owner), alive(owner.store_.token()) {}

  // The rights that the command needs. A publisher's dry run needs them too, so it shows whether one is
  // missing.
  std::vector<storage::OwnedNeed> Needs() const {
    internal::ConfigCommand proposed;
    proposed.set_namespace_(name);
    *proposed.mutable_publish() = command;
    proposed.mutable_publish()->set_forced(plan != nullptr && plan->command.forced());
    if (edit->has_guard()) proposed.mutable_publish()->set_guard("");
    if (plan != nullptr) *proposed.mutable_clearance() = plan->clearance;
    std::vector<storage::OwnedNeed> needs;
    if (right == internal::CONFIG_DRAFT) {
      needs.emplace_back(storage::Need::Config(right, name));
    } else {
      storage::NeedsOf(proposed, [&needs](const storage::Need& need) { needs.emplace_back(need); });
    }
    if (const v1::RolloutGuard& guard = asked.guard(); !guard.service().empty()) {
      needs.emplace_back(storage::Need::Service(
          internal::SERVICE_READ, NamespaceOrDefault(guard.service_namespace()), guard.service()));
    }
    return needs;
  }

  void Answer(absl::StatusOr<v1::PublishResponse> response) {
    if (alive && holds_queue) publisher.queue_.Leave(name);
    if (response.ok()) return done(std::move(response));
    if (alive) ++publisher.refused_;
    done(Refusing(kWholeRelease, response.status()));
  }

  Publisher& publisher;
  const Lifetime::Token alive;  // of `publisher`
  Done<v1::PublishResponse> done;
  v1::RolloutPlan asked;  // as in the request
  RolloutCensus census;   // Its plan is the complete one.
  std::vector<std::string> rollout_warnings;
  SecretMode secret_mode = SecretMode::kValues;  // for the difference of a dry run
  bool holds_queue = false;
  absl::Duration retries_until = absl::InfiniteDuration();
  std::shared_ptr<PublicationPlan> plan;             // of the last attempt
  std::vector<std::string> warnings, older_secrets;  // of that plan
};

// --- The form of the request ---

template <typename Request>
absl::Status Publisher::Describe(const Caller& caller, const Request& request, Call* call) {
  call->caller = caller;
  call->name = request.namespace_();
  if (request.has_base()) call->base = request.base();
  call->force = request.force();
  call->serves_spring = serves_spring_;
  call->dry_run = request.dry_run();
  call->secret_mode = SecretModeOf(request);
  call->asked = request.rollout();
  call->emergency = request.emergency();
  absl::Status status = store_.CheckServing(call->name);
  if (status.ok()) status = CheckConfigText("author", request.author(), config_limits::kAuthorBytes);
  if (status.ok()) status = CheckConfigText("comment", request.comment(), config_limits::kCommentBytes);
  if (status.ok()) status = CheckEmergencyReason(request.has_emergency(), request.emergency());
  call->command.set_author(request.author());
  call->command.set_comment(request.comment());
  call->command.set_abort_rollout(request.abort_rollout());
  call->command.set_steps(request.has_rollout() ? 1 : 0);  // for Needs(), until the plan is complete
  return status;
}

void Publisher::Publish(const Caller& caller, v1::PublishRequest request, Done<v1::PublishResponse> done) {
  const auto call = std::make_shared<Call>(*this);
  absl::Status status = Describe(caller, request, call.get());
  if (status.ok()) status = CheckDraftName(request.draft());
  if (status.ok() && request.draft().empty() != request.has_edit())
    status = absl::InvalidArgumentError("publish either a draft or an edit: name one of them");
  if (status.ok()) status = CheckConfigEdit(request.edit());
  if (status.ok()) status = CheckGuardOfEdit(request.edit());
  if (!status.ok()) return done(Refusing(kWholeRelease, status));
  call->done = std::move(done);
  if (!request.draft().empty()) {
    call->command.set_draft(request.draft());
    call->command.set_draft_revision(request.draft_revision());
  }
  NormalizeItems(request.mutable_edit());
  call->edit = std::make_shared<v1::ConfigEdit>(std::move(*request.mutable_edit()));
  const auto allows = [this, call](internal::Right right) {
    return store_.kernel().Allows(call->caller, storage::Need::Config(right, call->name));
  };
  if (!call->dry_run || allows(internal::CONFIG_PUBLISH)) return Authorize(call);
  // A drafter may ask for a dry run too. First wait for new grants, which may make the caller a publisher.
  store_.kernel().CatchUp(caller, call->edit->ByteSizeLong(), [this, call, allows](ClientError) {
    if (!call->alive) return call->Answer(TableFeed::Stopping());
    if (!allows(internal::CONFIG_PUBLISH) && allows(internal::CONFIG_DRAFT))
      call->right = internal::CONFIG_DRAFT;
    Authorize(call);
  });
}

void Publisher::Rollback(const Caller& caller, const v1::RollbackRequest& request,
                         Done<v1::PublishResponse> done) {
  const auto call = std::make_shared<Call>(*this);
  if (absl::Status status = Describe(caller, request, call.get()); !status.ok()) return done(status);
  if (request.to() == 0)
    return done(absl::InvalidArgumentError("name the release to go back to: see the history"));
  if (request.keep_secrets() && request.restore_secrets())
    return done(absl::InvalidArgumentError("either keep or restore the secrets: set one of the two fields"));
  call->done = std::move(done);
  call->command.set_restore(request.to());
  if (request.keep_secrets()) call->secrets = PublicationWish::Secrets::kKeep;
  if (request.restore_secrets()) call->secrets = PublicationWish::Secrets::kRestore;
  Authorize(call);
}

// --- The stages ---

Config::Checked Publisher::Then(const CallPtr& call, void (Publisher::*next)(const CallPtr&)) {
  return [this, call, next](const absl::Status& status) {
    if (!status.ok()) return call->Answer(status);
    call->alive ? (this->*next)(call) : call->Answer(TableFeed::Stopping());
  };
}

void Publisher::Authorize(const CallPtr& call) {
  rights_.Authorize(call->caller, call->Needs(), call->edit->ByteSizeLong(),
                    Then(call, call->command.steps() == 0 ? &Publisher::TryMetrics : &Publisher::CatchUp));
}

void Publisher::PlanRollout(const CallPtr& call) {
  const v1::ConfigGuard guard =
      call->edit->has_guard() ? call->edit->guard() : ParseGuard(store_.catalog().HeadOf(call->name).guard());
  v1::RolloutPlan plan = call->rollout.emplace(PlanOfGuard(
      guard, call->asked, DemandsOf(protections_.FactsFor(call->caller, call->name)).min_bake_s()));
  if (absl::Status status = CompletePlan(&plan); !status.ok()) return call->Answer(status);
  rollouts_.survey().Ask(
      call->name, plan,
      [call, can_store_sizes = store_.kernel().store().level() >= storage::Level::kSafeChoices,
       next = Then(call, &Publisher::TryMetrics)](absl::StatusOr<RolloutCensus> counted) mutable {
        if (!counted.ok()) return next(counted.status());
        const RolloutCensus& census = call->census = *std::move(counted);
        if (!census.warning.empty()) call->rollout_warnings.push_back(census.warning);
        call->command.set_plan(census.plan.SerializeAsString());
        call->command.set_steps(static_cast<uint32_t>(census.plan.steps_size()));
        if (can_store_sizes)
          call->command.mutable_namespaces()->Assign(census.namespaces.begin(), census.namespaces.end());
        next(absl::OkStatus());
      });
}

void Publisher::TryMetrics(const CallPtr& call) {
  // A stored query that cannot run would refuse all later rollouts.
  if (call->SetsOnlyGuard()) {
    call->census.plan = PlanOfGuard(call->edit->guard());
    CompletePlan(&call->census.plan).IgnoreError();  // CheckGuardOfEdit() has passed it.
  }
  if (call->census.plan.guard().metrics().empty()) return Enqueue(call);
  // A query can read any number of Prometheus, so a drafter's dry run must not run it.
  if (!store_.kernel().Allows(call->caller, storage::Need::Config(internal::CONFIG_ROLLOUT, call->name))) {
    call->rollout_warnings.emplace_back(
        "the metrics were not tried, because that needs the right config rollout");
    return Enqueue(call);
  }
  metrics_.Try(
      call->census.plan.guard(), [call, next = Then(call, &Publisher::Enqueue)](const auto& values) mutable {
        if (!values.ok()) return next(values.status());
        const absl::StatusOr<std::vector<std::string>> warnings =
            JudgeFirstValues(call->census.plan, *values);
        if (warnings.ok())
          call->rollout_warnings.insert(call->rollout_warnings.end(), warnings->begin(), warnings->end());
        next(warnings.status());
      });
}

void Publisher::Enqueue(const CallPtr& call) {
  // Only a publication on top of whatever is current waits for the others.
  if (call->base.has_value() || call->command.has_draft() || call->dry_run) return Plan(call);
  queue_.Enter(call->name, [this, call](const absl::Status& status) {
    call->holds_queue = status.ok();
    status.ok() ? Plan(call) : call->Answer(status);
  });
}

void Publisher::Plan(const CallPtr& call) {
  call->retries_until =
      std::min(call->retries_until, store_.kernel().loop().Now() + config_limits::kPublishTimeLimit);
  const PlanOutcome outcome = PlanPublication({store_, rights_, secrets_, marks_, protections_}, *call);
  if (std::holds_alternative<MustCatchUp>(outcome)) return CatchUp(call);
  if (std::holds_alternative<MustCountClients>(outcome)) return CountClients(call);
  if (const auto* refusal = std::get_if<absl::Status>(&outcome)) return call->Answer(*refusal);
  call->plan = std::get<std::shared_ptr<PublicationPlan>>(outcome);
  Checked propose = Then(call, &Publisher::Propose);
  if (!call->plan->is_slow) return propose(call->plan->RunLastChecks());
  checks_.Run(
      call->caller, call->name, [plan = call->plan] { return plan->RunLastChecks(); }, std::move(propose));
}

void Publisher::CatchUp(const CallPtr& call) {
  call->caught_up = true;
  const bool lacks_rollout = call->command.steps() > 0 && !call->rollout.has_value();
  Checked plan = Then(call, lacks_rollout ? &Publisher::PlanRollout : &Publisher::Plan);
  if (!call->command.has_draft())
    return store_.Barrier(call->caller, {},
                          [plan = std::move(plan)](const auto& header) mutable { plan(header.status()); });
  v1::GetDraftRequest read;
  read.set_namespace_(call->name);
  read.set_draft(call->command.draft());
  drafts_.ReadDraft(call->caller, call->right, std::move(read),
                    [call, plan = std::move(plan)](auto found) mutable {
                      if (!found.ok()) return plan(found.status());
                      call->draft = found->draft();
                      call->base = call->base.value_or(call->draft.base());
                      call->edit = std::make_shared<v1::ConfigEdit>(std::move(*found->mutable_edit()));
                      call->document_warnings.reset();
                      plan(absl::OkStatus());
                    });
}

void Publisher::CountClients(const CallPtr& call) {
  clients_.CountUsers(call->name, [call, plan = Then(call, &Publisher::Plan)](const auto& users) mutable {
    call->has_clients = users.ok() && (users->watching + users->fetching_in_vain > 0 || users->may_lack_some);
    plan(users.status());
  });
}

void Publisher::Propose(const CallPtr& call) {
  call->warnings = std::move(call->plan->warnings);
  call->older_secrets = std::move(call->plan->older_secrets);
  // A forced release and an emergency need one more right. The log checks it, so a dry run must check it
  // here.
  if (call->dry_run)
    return rights_.Authorize(call->caller, call->Needs(), call->edit->ByteSizeLong(),
                             Then(call, &Publisher::ShowPlan));
  call->document_warnings = call->plan->document_warnings;
  internal::ConfigCommand command;
  command.set_namespace_(call->name);
  *command.mutable_publish() = std::move(call->plan->command);
  if (call->plan->restores_instead != 0) {
    command.mutable_publish()->set_restore(call->plan->restores_instead);
    command.mutable_publish()->set_was_edit(true);
  }
  *command.mutable_clearance() = std::move(call->plan->clearance);
  call->plan.reset();  // It holds whole releases, and many calls may wait for the log.
  store_.Propose(
      call->caller, std::move(command), [this, call](const auto& result, storage::Revision revision) {
        if (call->command.has_restore() &&
            result.status() == ConfigStatus("", ClientError::kRequestTooLarge)) {
          return call->Answer(absl::FailedPreconditionError(
              "nothing is published, because a rollback that keeps secrets must fit --max-request-bytes "
              "until the upgrade is finished: run cairn upgrade finish, or add --restore-secrets"));
        }
        if (call->alive && call->lack_of_room.ok() && SaysNoRoom(result.status())) {
          call->lack_of_room = result.status();
          call->caught_up = true;  // A member with a full disk could not.
          return Plan(call);
        }
        if (!result.ok()) {
          // Another release, rollout, edit or protection came first. A new plan builds on it, or says what it
          // was.
          const bool was_overtaken = absl::IsAborted(result.status()) ||
                                     (absl::IsFailedPrecondition(result.status()) && !call->caught_up);
          const bool tries_again =
              was_overtaken && call->alive && store_.kernel().loop().Now() < call->retries_until;
          return tries_again ? CatchUp(call) : call->Answer(result.status());
        }
        ++published_;
        v1::PublishResponse response = ResponseFor(*call, *result);
        *response.mutable_header() = store_.Header(revision);
        if (!call->command.plan().empty() && !result->unchanged())
          *response.mutable_rollout() = rollouts_.Shown(call->name, result->head(), call->caller,
                                                        /*reveal_reasons=*/false, &call->census);
        call->Answer(std::move(response));
      });
}

void Publisher::ShowPlan(const CallPtr& call) {
  PublicationPlan& plan = *call->plan;
  plan.preview->mutable_release()->clear_schema_part();  // A new schema is not in the store.
  v1::PublishResponse response = ResponseFor(*call, *plan.preview);
  *response.mutable_header() = store_.Header();
  response.set_feature_level(storage::NumberOf(store_.kernel().store().level()));
  response.mutable_release()->set_schema(plan.after.schema);
  if (!response.unchanged()) {
    response.mutable_release()->clear_state();
    response.mutable_release()->set_forced(plan.command.forced());
  }
  v1::ConfigDiff& diff = *response.mutable_diff();
  AddDifference(plan.before, plan.after, &diff);
  if (plan.changes_guard) diff.set_guard_changed(true);
  diff.set_from(plan.head.current());
  diff.set_to(response.release().number());
  const absl::Status shown = secrets_.Show(call->caller, call->secret_mode, call->name, &diff);
  shown.ok() ? call->Answer(std::move(response)) : call->Answer(shown);
}

v1::PublishResponse Publisher::ResponseFor(const Call& call, const internal::ConfigResult& result) {
  v1::PublishResponse response;
  *response.mutable_release() = ShownRelease(store_.releases(), call.name, result.head(), result.release());
  response.set_unchanged(result.unchanged());
  response.mutable_warnings()->Assign(call.warnings.begin(), call.warnings.end());
  if (!result.unchanged() || call.SetsOnlyGuard())
    response.mutable_warnings()->Add(call.rollout_warnings.begin(), call.rollout_warnings.end());
  response.mutable_older_secrets()->Assign(call.older_secrets.begin(), call.older_secrets.end());
  return response;
}

}  // namespace cairn::server
