// config protect, unprotect, protections and draft waiting.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/protection_text.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct ProtectArguments {
  std::string scope, min_bake;
  std::vector<std::string> pipeline_users;
  bool prefix = false, review = false;
};

absl::StatusOr<std::string> ScopeToProtect(const ProtectArguments& arguments) {
  std::string scope = arguments.scope;
  if (scope.ends_with('/')) scope.pop_back();
  if (arguments.prefix || std::ranges::count(scope, '/') >= 2) return scope;
  return absl::InvalidArgumentError(
      absl::StrCat(Quoted(scope), " is no whole namespace: add --prefix to mean all namespaces below it"));
}

// Returns "" if there is none, or if the list cannot be read.
std::string PresentProtection(ConfigClient& config, const std::string& scope) {
  const auto list = config.ListProtections({}).value_or(v1::ListProtectionsResponse());
  const auto found = std::ranges::find(list.protections(), scope, &v1::ConfigProtection::scope);
  return found == list.protections().end() ? "" : ProtectionText(*found);
}

int ProtectScope(Session& session, const ProtectArguments& arguments) {
  const absl::StatusOr<std::string> scope = ScopeToProtect(arguments);
  if (!scope.ok()) return session.FailUsage(scope.status());
  const absl::Duration bake = PeriodOrZero(arguments.min_bake);
  if (!arguments.min_bake.empty() && (bake < absl::Seconds(1) || bake > absl::Hours(7 * 24)))
    return session.FailUsage(
        absl::InvalidArgumentError("--min-bake is 1s to 7d: write it like 90s, 5m or 1d"));
  v1::ProtectRequest request;
  v1::ConfigProtection& protection = *request.mutable_protection();
  protection.set_scope(*scope);
  protection.set_review(arguments.review);
  protection.set_min_bake_s(static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(bake, absl::Seconds(1)))));
  protection.mutable_pipeline_users()->Assign(arguments.pipeline_users.begin(),
                                              arguments.pipeline_users.end());
  ConfigClient config(session.client());
  const std::string former = PresentProtection(config, *scope);
  const auto response = config.Protect(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  PrintWarnings(session, response->warnings());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"protection", ToJson(protection)}});
    return kExitOk;
  }
  const std::string text = ProtectionText(protection);
  session.out() << "protected " << Printable(*scope) << ": " << text
                << (former.empty() || former == text ? "" : " (before: " + former + ")") << '\n';
  return kExitOk;
}

int UnprotectScope(Session& session, const ProtectArguments& arguments) {
  const absl::StatusOr<std::string> scope = ScopeToProtect(arguments);
  if (!scope.ok()) return session.FailUsage(scope.status());
  v1::UnprotectRequest request;
  request.set_scope(*scope);
  ConfigClient config(session.client());
  const std::string former = PresentProtection(config, *scope);
  const auto response = config.Unprotect(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"unprotected", *scope}});
  } else {
    session.out() << "removed the protection of " << Printable(*scope)
                  << (former.empty() ? "" : " (" + former + ")") << '\n';
  }
  return kExitOk;
}

int ShowProtections(Session& session) {
  const auto response = ConfigClient(session.client()).ListProtections({});
  if (!response.ok()) return session.FailOrNo(response.status());
  Json list = Json::array();
  Table table({"SCOPE", "REVIEW", ">MIN BAKE", "PIPELINE"});
  for (const v1::ConfigProtection& each : response->protections()) {
    list.push_back(ToJson(each));
    table.Add({Printable(each.scope()), each.review() ? "yes" : "no",
               each.min_bake_s() == 0 ? "-" : absl::FormatDuration(absl::Seconds(each.min_bake_s())),
               each.pipeline_users().empty() ? "-" : Printable(absl::StrJoin(each.pipeline_users(), ", "))});
  }
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"protections", list}});
  } else {
    table.Print(session.out());
  }
  return kExitOk;
}

int ShowWaitingDrafts(Session& session) {
  const auto response = ConfigClient(session.client()).ListWaitingDrafts({});
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())},
                       {"drafts", ConfigListToJson(response->drafts())},
                       {"more", response->more()}});
    return kExitOk;
  }
  Table table({"NAMESPACE", "DRAFT", ">ITEMS", "EDITED", "EDITORS", "COMMENT"});
  for (const v1::ConfigDraft& each : response->drafts()) {
    table.Add({Printable(each.namespace_()), Printable(each.draft()), absl::StrCat(each.edits()),
               TimeText(each.time_ms()), Cell(absl::StrJoin(each.editors(), ", ")),
               each.has_comment() ? Cell(each.comment()) : "-"});
  }
  table.Print(session.out());
  if (response->more()) session.Note("older drafts wait too");
  return kExitOk;
}

std::shared_ptr<ProtectArguments> AddProtectedScope(CLI::App& command) {
  auto arguments = std::make_shared<ProtectArguments>();
  command
      .add_option("namespace", arguments->scope, "A namespace, or with --prefix a tenant or an environment")
      ->required();
  command.add_flag("--prefix", arguments->prefix, "All namespaces below it, also those that come later");
  return arguments;
}

}  // namespace

void AddConfigProtections(CLI::App& config, Action* action) {
  CLI::App* protect = config.add_subcommand("protect", "Demand a second person or a bake for each release");
  protect->footer(
      "Needs role root, and replaces an earlier protection of the same namespace or prefix. It also covers\n"
      "the parents, and the shared sources of Spring. One person can still undo the last change.\n\n"
      "Examples:\n"
      "  cairn config protect acme/prod --prefix --review --min-bake 5m --pipeline deploy\n"
      "  cairn config protect acme/test/shop --min-bake 30s");
  const auto arguments = AddProtectedScope(*protect);
  CLI::Option* review =
      protect->add_flag("--review", arguments->review, "Somebody who has not edited a draft must release it");
  protect->add_option("--min-bake", arguments->min_bake,
                      "Each release must be a rollout with this bake, as in 5m");
  protect
      ->add_option("--pipeline", arguments->pipeline_users,
                   "This user needs no second person; may be repeated")
      ->type_name("USER")
      ->allow_extra_args(false)
      ->needs(review);
  Runs(protect, action, arguments, ProtectScope);

  CLI::App* unprotect = config.add_subcommand("unprotect", "Remove a protection");
  unprotect->footer("Needs role root.\n\nExample:\n  cairn config unprotect acme/prod --prefix");
  Runs(unprotect, action, AddProtectedScope(*unprotect), UnprotectScope);

  CLI::App* list = config.add_subcommand("protections", "List the protections");
  list->footer(
      "cairn config describe shows which of them cover a namespace.\n\nExample:\n  cairn config protections");
  list->callback([action] { *action = ShowProtections; });
}

void AddWaitingDrafts(CLI::App& draft, Action* action) {
  CLI::App* waiting = draft.add_subcommand("waiting", "List the drafts of others that wait for your review");
  waiting->footer("Example:\n  cairn config draft waiting");
  waiting->callback([action] { *action = ShowWaitingDrafts; });
}

}  // namespace cairn::client
