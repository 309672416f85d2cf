// `cairn auth can`.
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/security/answers.h"
#include "client/cli/security/auth_client.h"
#include "client/cli/security/commands.h"
#include "client/cli/security/grant_text.h"
#include "client/terminal/runs.h"

namespace cairn::client {
namespace {

struct CanArguments {
  std::string user;
  std::string action;
  std::string first;   // the target, or the action after a kind
  std::string second;  // the target after a kind and an action
  std::string name_space;
  bool prefix = false;
};

absl::StatusOr<v1::KeyPermission> KeysAskedFor(const CanArguments& arguments) {
  if ((arguments.first.empty() && !arguments.prefix) || !arguments.second.empty())
    return absl::InvalidArgumentError(arguments.action + " needs one key");
  const KeyRange range = arguments.prefix ? PrefixRange(arguments.first) : KeyRange{arguments.first, ""};
  v1::KeyPermission keys;
  keys.set_key(range.key);
  keys.set_range_end(range.end);
  keys.set_read(arguments.action == "get");
  keys.set_write(arguments.action == "put");
  return keys;
}

absl::StatusOr<v1::Grant> GrantAskedFor(const CanArguments& arguments) {
  const std::map<std::string, std::vector<std::string>> short_forms = {
      {"register", {"service", "write"}}, {"discover", {"service", "read"}},
      {"draft", {"config", "draft"}},     {"publish", {"config", "publish"}},
      {"rollout", {"config", "rollout"}}, {"approve", {"config", "approve"}},
      {"reveal", {"config", "reveal"}},   {"operate", {"cluster", "operate"}},
      {"backup", {"cluster", "backup"}}};
  const auto form = short_forms.find(arguments.action);
  const bool is_short = form != short_forms.end();
  if (!is_short && arguments.action != "service" && arguments.action != "config" &&
      arguments.action != "zookeeper" && arguments.action != "cluster")
    return absl::InvalidArgumentError("there is no action " + Quoted(arguments.action));
  absl::StatusOr<v1::Grant> grant = is_short ? GrantOfWords(form->second[0], form->second[1])
                                             : GrantOfWords(arguments.action, arguments.first);
  if (!grant.ok()) return grant;
  if (arguments.prefix) return absl::InvalidArgumentError("--prefix is only for get and put");
  const std::string& target = is_short ? arguments.first : arguments.second;
  const bool has_surplus = is_short && !arguments.second.empty();
  if (grant->kind() == v1::Grant::KIND_CLUSTER) {
    if (!target.empty() || has_surplus)
      return absl::InvalidArgumentError("the cluster's actions have no target");
  } else if (target.empty() || has_surplus) {
    return absl::InvalidArgumentError(arguments.action + " needs one name");
  } else if (grant->kind() == v1::Grant::KIND_CONFIG) {
    grant->set_namespace_(target);
  } else if (grant->kind() == v1::Grant::KIND_ZOOKEEPER) {
    grant->set_path(target);
  } else {
    grant->set_namespace_(arguments.name_space.empty() ? kDefaultServiceNamespace : arguments.name_space);
    grant->set_name(target);
  }
  return grant;
}

absl::StatusOr<v1::CheckAccessRequest> QuestionOf(const CanArguments& arguments) {
  v1::CheckAccessRequest request;
  request.set_user(arguments.user);
  if (arguments.action == "get" || arguments.action == "put") {
    const absl::StatusOr<v1::KeyPermission> keys = KeysAskedFor(arguments);
    if (!keys.ok()) return keys.status();
    *request.mutable_keys() = *keys;
  } else {
    const absl::StatusOr<v1::Grant> grant = GrantAskedFor(arguments);
    if (!grant.ok()) return grant.status();
    *request.mutable_grant() = *grant;
  }
  if (!arguments.name_space.empty() && request.grant().kind() != v1::Grant::KIND_SERVICE)
    return absl::InvalidArgumentError("--namespace is only for services");
  return request;
}

int RunAuthCan(Session& session, const CanArguments& arguments) {
  constexpr char kHelp[] = "cairn auth can --help";
  absl::StatusOr<v1::CheckAccessRequest> request = QuestionOf(arguments);
  if (!request.ok()) return FailWithAdvice(session, request.status(), kHelp, kExitUsage);
  AuthClient auth(session.client());
  absl::StatusOr<v1::CheckAccessResponse> answer = auth.CheckAccess(*request);
  if (arguments.user == kAnonymousName && IsServerError(answer.status(), ClientError::kUserNotFound)) {
    request->clear_user();
    answer = auth.CheckAccess(*request);
  }
  if (absl::IsInvalidArgument(answer.status()))
    return FailWithAdvice(session, answer.status(), kHelp, kExitUsage);
  if (!answer.ok()) return session.Fail(answer.status());
  if (!answer->enabled()) session.Note("authentication is off, so members do not check this right yet");
  const char* by = answer->roles_size() == 1 ? "yes, by role " : "yes, by roles ";
  ReportOutcome(session, answer.status(),
                {{"allowed", answer->allowed()},
                 {"roles", NamesAsJson(answer->roles())},
                 {"enabled", answer->enabled()}},
                answer->allowed() ? by + NamesAsText(answer->roles()) : "no");
  return answer->allowed() ? kExitOk : kExitFailed;
}

}  // namespace

void AddAuthCanCommand(CLI::App& auth, Action* action) {
  const auto arguments = std::make_shared<CanArguments>();
  CLI::App* command = auth.add_subcommand("can", "Say whether a user has a right, and by which role");
  command->footer(
      "Ends with 0 for yes and with 1 for no. Only role root may ask about other users.\n\n"
      "Actions and their targets:\n"
      "  get|put KEY\n"
      "  register|discover SERVICE\n"
      "  draft|publish|rollout|approve|reveal CONFIGURATION\n"
      "  operate, backup\n"
      "  service read|write SERVICE, config ACTION CONFIGURATION, cluster ACTION\n"
      "  zookeeper read|write PATH (the node's own ACL also applies)\n\n"
      "Examples:\n"
      "  cairn auth can deployer publish acme/prod/shop\n"
      "  cairn auth can web register web --namespace shop\n"
      "  cairn auth can anonymous get public/ --prefix\n"
      "  cairn auth can monitor cluster read");
  command->add_option("user", arguments->user, "The user, or `anonymous` for a caller without a login")
      ->required();
  command->add_option("action", arguments->action, "An action, or service, config, zookeeper or cluster")
      ->required();
  command->add_option("target", arguments->first,
                      "The key, service or configuration; after a kind, the action");
  command->add_option("name", arguments->second,
                      "The service, configuration or path after a kind and an action");
  command->add_option("--namespace", arguments->name_space,
                      "The service's namespace (`default` if left out)");
  command->add_flag("--prefix", arguments->prefix, "All keys that begin with KEY");
  Runs(command, action, arguments, RunAuthCan);
}

}  // namespace cairn::client
