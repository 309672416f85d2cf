#include "server/services/config/service/protections.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/message_text.h"
#include "server/services/config/limits.h"
#include "server/services/config/service/shown.h"
#include "storage/tables/config/protection.h"

namespace cairn::server {
namespace {

absl::Status CheckProtectionForm(const v1::ConfigProtection& protection) {
  if (!protection.review() && protection.min_bake_s() == 0)
    return absl::InvalidArgumentError("the protection demands nothing: add --review, --min-bake or both");
  if (protection.min_bake_s() > config_limits::kMaxBakeS)
    return absl::InvalidArgumentError("a rollout bakes for at most 7 days, so no protection can demand more");
  if (!protection.review() && !protection.pipeline_users().empty())
    return absl::InvalidArgumentError("a pipeline's user is exempt only from the review: add --review");
  if (protection.pipeline_users_size() <= config_limits::kPipelineUsers) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("a protection can have ", config_limits::kPipelineUsers, " pipeline users"));
}

bool MayReadInScope(const ConfigCatalog& catalog, const Visible& visible, const std::string& scope) {
  if (visible.Config(scope)) return true;
  const auto& all = catalog.namespaces();
  for (auto at = all.lower_bound(scope + "/"); at != all.end() && IsInProtectionScope(scope, at->first);
       ++at) {
    if (visible.Config(at->first)) return true;
  }
  return false;
}

std::string ActionOfEmergency(const internal::ConfigEmergency& emergency) {
  switch (emergency.kind()) {
    case internal::ConfigEmergency::PUBLICATION:
      return absl::StrCat("published release ", emergency.release(), " of");
    case internal::ConfigEmergency::PROMOTION:
      return absl::StrCat("promoted release ", emergency.release(), " of");
    case internal::ConfigEmergency::GUARD:
      return "changed the guard of";
    case internal::ConfigEmergency::DELETION:
      return "deleted";
    default:
      return "shortened the history of";
  }
}

}  // namespace

void Protections::AdmitRoot(const Caller& caller, const std::string& scope, Checked done) {
  absl::Status status = store_.CheckServing();
  if (status.ok()) status = CheckProtectionScope(scope);
  if (!status.ok()) return done(status);
  store_.Barrier(caller, {}, [this, caller, done = std::move(done)](auto header) mutable {
    done(header.ok() ? store_.kernel().Check(caller, {storage::Need::Kind::kRoot}) : header.status());
  });
}

absl::Status Protections::CheckAgainstUsers(const v1::ConfigProtection& protection) const {
  const storage::AuthTable& table = store_.kernel().rights().table();
  if (protection.review() && (!table.enabled() || table.is_open())) {
    return absl::FailedPreconditionError(absl::StrCat(
        "a review cannot tell people apart while callers without a login may do everything: run cairn auth ",
        table.enabled() ? "close" : "setup", " first, or demand only --min-bake"));
  }
  for (const std::string& user : protection.pipeline_users()) {
    if (table.FindUser(user) == nullptr)
      return absl::FailedPreconditionError(
          absl::StrCat("there is no user ", QuotedInMessage(user), ": see cairn user list"));
  }
  return absl::OkStatus();
}

void Protections::Protect(const Caller& caller, v1::ProtectRequest request, Done<v1::ProtectResponse> done) {
  if (absl::Status form = CheckProtectionForm(request.protection()); !form.ok()) return done(form);
  internal::ConfigCommand command;
  const std::string scope = request.protection().scope();
  command.set_namespace_(scope);
  v1::ConfigProtection& protection = *command.mutable_protect() = std::move(*request.mutable_protection());
  protection.DiscardUnknownFields();
  const std::set<std::string> users(protection.pipeline_users().begin(), protection.pipeline_users().end());
  protection.mutable_pipeline_users()->Assign(users.begin(), users.end());

  auto answer = [this, caller, scope, done = std::move(done)](auto result,
                                                              storage::Revision revision) mutable {
    if (!result.ok()) return done(result.status());
    v1::ProtectResponse response;
    *response.mutable_header() = store_.Header(revision);
    // The protection holds already, so a failed wait costs only the warnings.
    store_.Barrier(caller, {}, [this, scope, response, done = std::move(done)](auto header) mutable {
      if (header.ok()) WarnOfReach(scope, &response);
      done(std::move(response));
    });
  };
  AdmitRoot(
      caller, scope,
      [this, caller, command = std::move(command), answer = std::move(answer)](absl::Status status) mutable {
        if (status.ok()) status = CheckAgainstUsers(command.protect());
        if (!status.ok()) return answer(absl::StatusOr<internal::ConfigResult>(status), storage::Revision());
        store_.Propose(caller, std::move(command), std::move(answer));
      });
}

void Protections::WarnOfReach(const std::string& scope, v1::ProtectResponse* response) {
  constexpr size_t kNamed = 10;
  bool has_any_inside = false;
  std::vector<std::string> outside;
  for (const auto& [name, name_space] : store_.catalog().namespaces()) {
    if (!name_space.exists()) continue;
    for (const Cover& cover : checks_.coverage().ProtectionsOf(name)) {
      if (cover.protection->scope() != scope) continue;
      has_any_inside = has_any_inside || cover.path == Cover::Path::kScope;
      if (cover.path != Cover::Path::kScope) outside.push_back(name);
      if (name_space.head.retention().releases() == 1 && response->warnings_size() < int{kNamed})
        response->add_warnings(
            absl::StrCat(name, " keeps one release, so nobody can undo a change: run cairn config retention ",
                         name, " --releases 10"));
    }
  }
  if (!has_any_inside) response->add_warnings(scope + " has no namespace yet");
  if (outside.empty()) return;
  const size_t unnamed = outside.size() - std::min(outside.size(), kNamed);
  outside.resize(outside.size() - unnamed);
  response->add_warnings(absl::StrCat(
      "it also covers these parents and shared sources of Spring: ", absl::StrJoin(outside, ", "),
      unnamed == 0 ? "" : absl::StrCat(", and ", unnamed, " more")));
}

void Protections::Unprotect(const Caller& caller, const v1::UnprotectRequest& request,
                            Done<v1::UnprotectResponse> done) {
  internal::ConfigCommand command;
  command.set_namespace_(request.scope());
  command.mutable_unprotect();
  AdmitRoot(caller, request.scope(),
            [this, caller, command = std::move(command),
             done = std::move(done)](const absl::Status& status) mutable {
              if (!status.ok()) return done(status);
              store_.Propose(caller, std::move(command),
                             [this, done = std::move(done)](auto result, storage::Revision revision) mutable {
                               if (!result.ok()) return done(result.status());
                               v1::UnprotectResponse response;
                               *response.mutable_header() = store_.Header(revision);
                               done(std::move(response));
                             });
            });
}

void Protections::List(const Caller& caller, const v1::ListProtectionsRequest& request,
                       Done<v1::ListProtectionsResponse> done) {
  store_.Barrier(caller, request.read(), [this, caller, done = std::move(done)](auto header) mutable {
    if (!header.ok()) return done(header.status());
    v1::ListProtectionsResponse response;
    *response.mutable_header() = *std::move(header);
    const Visible visible = store_.kernel().VisibleTo(caller, internal::CONFIG_READ);
    for (const auto& [scope, protection] : store_.catalog().protections()) {
      if (MayReadInScope(store_.catalog(), visible, scope)) *response.add_protections() = protection;
    }
    done(std::move(response));
  });
}

void Protections::ListWaitingDrafts(const Caller& caller, const v1::ListWaitingDraftsRequest& request,
                                    Done<v1::ListWaitingDraftsResponse> done) {
  store_.Barrier(caller, request.read(), [this, caller, done = std::move(done)](auto header) mutable {
    if (!header.ok()) return done(header.status());
    std::vector<v1::ConfigDraft> waiting;
    for (const auto& entry : store_.catalog().namespaces()) {
      const ConfigNamespace& name_space = entry.second;
      if (name_space.drafts.empty()) continue;
      const ProtectionFacts facts = checks_.FactsFor(caller, name_space.name);
      const auto may = [&](internal::Right right) {
        return store_.kernel().Allows(caller, storage::Need::Config(right, name_space.name));
      };
      if (std::ranges::none_of(facts.covers, [](const Cover& cover) { return cover.protection->review(); }) ||
          !may(internal::CONFIG_DRAFT) || !may(internal::CONFIG_PUBLISH) ||
          ((DemandsOf(facts).min_bake_s() > 0 || !name_space.head.guard().empty()) &&
           !may(internal::CONFIG_ROLLOUT)))
        continue;
      for (const auto& [name, draft] : name_space.drafts) {
        const internal::ConfigEditors& editors = draft.record.editors();
        if (storage::AwaitsReview(draft.record) && ReviewObstacle(facts.caller, &editors).empty())
          waiting.push_back(ShownDraft(name_space.name, name, draft.record, draft.mod_revision));
      }
    }
    std::ranges::sort(waiting, std::greater(), &v1::ConfigDraft::revision);
    v1::ListWaitingDraftsResponse response;
    *response.mutable_header() = *std::move(header);
    response.set_more(waiting.size() > config_limits::kListDefault);
    if (response.more()) waiting.resize(config_limits::kListDefault);
    response.mutable_drafts()->Assign(waiting.begin(), waiting.end());
    done(std::move(response));
  });
}

bool Protections::DemandsReview(const std::string& name) const {
  return !store_.catalog().protections().empty() &&
         std::ranges::any_of(checks_.coverage().ProtectionsOf(name),
                             [](const Cover& cover) { return cover.protection->review(); });
}

std::optional<int64_t> Protections::WaitsForReviewSince(const ConfigNamespace& name_space) const {
  std::optional<int64_t> since;
  for (const auto& [name, draft] : name_space.drafts) {
    if (storage::AwaitsReview(draft.record))
      since = std::min(since.value_or(INT64_MAX), draft.record.time_ms());
  }
  return since.has_value() && DemandsReview(name_space.name) ? since : std::nullopt;
}

void Protections::FillHealth(ConfigHealth* health) const {
  health->has_reviews_without_logins =
      !rights_.IsAuthOn() && std::ranges::any_of(store_.catalog().protections(),
                                                 [](const auto& entry) { return entry.second.review(); });
  for (const internal::ConfigEmergency& one : store_.catalog().emergencies().latest()) {
    if (absl::Milliseconds(store_.WallClockMs() - one.time_ms()) < config_limits::kEmergencyShownFor)
      health->emergencies.push_back(
          {one.namespace_(), one.author(), one.reason(), ActionOfEmergency(one), one.time_ms()});
  }
}

}  // namespace cairn::server
