// `cairn user token add`, `list` and `remove`.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "client/cli/security/answers.h"
#include "client/cli/security/auth_client.h"
#include "client/cli/security/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"

namespace cairn::client {
namespace {

struct TokenArguments {
  std::string user;
  std::string id;
  std::optional<std::string> ttl;
  std::string remark;
};

absl::StatusOr<int64_t> ParseTokenLifetime(const std::string& text) {
  const absl::Duration time = PeriodOrZero(text);
  if (time >= absl::Seconds(1)) return absl::ToInt64Seconds(time);
  return absl::InvalidArgumentError("--ttl " + Quoted(text) +
                                    " is not a time of at least a second: write it like 30m, 12h or 90d");
}

Json FixedTokenToJson(const v1::FixedToken& token) {
  Json json = {{"id", token.id()}, {"remark", token.remark()}, {"created_unix_s", token.created_unix_s()}};
  if (token.expires_unix_s() != 0) json["expires_unix_s"] = token.expires_unix_s();
  return json;
}

int RunTokenAdd(Session& session, const TokenArguments& arguments) {
  v1::AddTokenRequest request;
  request.set_user(arguments.user);
  request.set_remark(arguments.remark);
  if (arguments.ttl.has_value()) {
    const absl::StatusOr<int64_t> seconds = ParseTokenLifetime(*arguments.ttl);
    if (!seconds.ok()) return session.FailUsage(seconds.status());
    request.set_ttl_s(*seconds);
  }
  const auto added = AuthClient(session.client()).AddToken(request);
  if (!added.ok()) return session.Fail(added.status());
  Json json = {{"user", arguments.user}, {"token", added->token()}};
  json.update(FixedTokenToJson(added->info()));
  return ReportOutcome(session, added.status(), json, Printable(added->token()));
}

int RunTokenList(Session& session, const TokenArguments& arguments) {
  const auto list = AuthClient(session.client()).ListTokens(arguments.user);
  if (!list.ok()) {
    const int code = session.Fail(list.status());
    return IsServerError(list.status(), ClientError::kUserNotFound) ? kExitNo : code;
  }
  Json tokens = Json::array();
  Table table({"ID", "CREATED", "EXPIRES", "REMARK"});
  for (const v1::FixedToken& token : list->tokens()) {
    tokens.push_back(FixedTokenToJson(token));
    table.Add({Printable(token.id()), UtcTimeText(token.created_unix_s()),
               token.expires_unix_s() == 0 ? "never" : UtcTimeText(token.expires_unix_s()),
               Printable(token.remark())});
  }
  if (session.json()) {
    session.PrintJson({{"user", arguments.user}, {"tokens", std::move(tokens)}});
  } else {
    table.Print(session.out());
  }
  return kExitOk;
}

int RunTokenRemove(Session& session, const TokenArguments& arguments) {
  const absl::Status status = AuthClient(session.client()).RemoveToken(arguments.user, arguments.id);
  if (!status.ok()) return session.FailOrNo(status);
  return ReportOutcome(
      session, status, {{"user", arguments.user}, {"id", arguments.id}},
      "token " + Printable(arguments.id) + " of user " + Printable(arguments.user) + " removed");
}

}  // namespace

void AddTokenCommands(CLI::App& user, Action* action) {
  CLI::App* token = user.add_subcommand("token", "Manage a user's fixed tokens");
  token->require_subcommand(1);
  token->footer(
      "A fixed token is a login for programs. It stays valid when the user's password changes.\n\n"
      "Example:\n  cairn user token add web");
  const auto arguments = std::make_shared<TokenArguments>();
  const auto add = [&](const char* name, const char* what, int (*run)(Session&, const TokenArguments&),
                       const char* footer) {
    CLI::App* command = token->add_subcommand(name, what);
    command->footer(footer);
    command->add_option("user", arguments->user, "The user's name")->required();
    Runs(command, action, arguments, run);
    return command;
  };

  CLI::App* create = add("add", "Make a fixed token and print it", RunTokenAdd,
                         "The cluster stores only a digest, so no command can show the token again.\n\n"
                         "Examples:\n"
                         "  (umask 077; cairn user token add web --ttl 90d --remark 'host 7' > web.token)\n"
                         "  cairn --token-file web.token auth whoami");
  create
      ->add_option_function<std::string>(
          "--ttl", [ttl = &arguments->ttl](const std::string& text) { *ttl = text; },
          "The lifetime, such as 12h or 90d. Left out: until the token is removed")
      ->type_name("TIME");
  create->add_option("--remark", arguments->remark, "A text for the list of tokens");
  add("list", "Show a user's fixed tokens without their secrets", RunTokenList,
      "Ends with 3 if the user does not exist.\n\nExample:\n  cairn user token list web");
  add("remove", "Remove a fixed token and end the streams that use it", RunTokenRemove,
      "Ends with 3 if the user has no such token.\n\nExample:\n  cairn user token remove web "
      "9f86d081884c7d65")
      ->add_option("id", arguments->id, "The token's id, as cairn user token list shows it")
      ->required();
}

}  // namespace cairn::client
