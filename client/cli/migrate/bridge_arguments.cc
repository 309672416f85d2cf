#include "client/cli/migrate/bridge_arguments.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace cairn::client {

void AddBridgeOptions(CLI::App* command, BridgeArguments* arguments) {
  CLI::Option* consul =
      command->add_option("--consul", arguments->consul, "Consul's servers or agents, separated by commas")
          ->type_name("URLS");
  command
      ->add_option("--eureka", arguments->eureka,
                   "Eureka's servers, separated by commas, each with its path, such as /eureka")
      ->type_name("URLS")
      ->excludes(consul);
  command
      ->add_option("--to", arguments->to,
                   "The same API on cairn's members. For Consul, the default is --endpoints")
      ->type_name("URLS");
  command->add_option("--only", arguments->only, "Only these services, separated by commas")
      ->type_name("SERVICES")
      ->delimiter(',');
  command->add_option("--except", arguments->except, "Not these services, separated by commas")
      ->type_name("SERVICES")
      ->delimiter(',');
  CLI::Option* no_keys =
      command->add_flag("--no-keys", arguments->no_keys, "Look at neither Consul's keys nor its locks");
  command
      ->add_option("--only-keys", arguments->keys.only,
                   "Only Consul's keys with this prefix. May be repeated")
      ->type_name("PREFIX")
      ->allow_extra_args(false)
      ->needs(consul)
      ->excludes(no_keys);
  command
      ->add_option("--except-keys", arguments->keys.except,
                   "Not Consul's keys with this prefix. May be repeated")
      ->type_name("PREFIX")
      ->allow_extra_args(false)
      ->needs(consul)
      ->excludes(no_keys);
  no_keys->needs(consul);
  command
      ->add_option("--name", arguments->name,
                   "Tells this move from others into the same cluster; by default consul or eureka")
      ->type_name("NAME");
  command
      ->add_option("--from-token-file", arguments->token_file, "A file with the token for the old registry")
      ->type_name("FILE");
  AddSourceLoginOptions(command, &arguments->source);
}

absl::StatusOr<BridgeEnds> OpenBridgeEnds(Session& session, const BridgeArguments& arguments,
                                          const std::atomic<bool>& stop) {
  const bool is_consul = !arguments.consul.empty();
  if (!is_consul && arguments.eureka.empty())
    return absl::InvalidArgumentError("name the old registry with --consul or --eureka");
  if (!is_consul && arguments.to.empty())
    return absl::InvalidArgumentError(
        "--eureka needs --to with the members' --listen-eureka-urls, such as http://m1:8761/eureka");
  for (const std::vector<std::string>* prefixes : {&arguments.keys.only, &arguments.keys.except}) {
    if (std::ranges::any_of(*prefixes,
                            [](const std::string& prefix) { return prefix.empty() || prefix[0] == '/'; }))
      return absl::InvalidArgumentError(
          "a prefix of Consul's keys is not empty, and does not begin with a slash");
  }
  BridgeEnds ends;
  ends.name = !arguments.name.empty() ? arguments.name : is_consul ? "consul" : "eureka";
  constexpr size_t kLongestName = 40;
  if (ends.name.size() > kLongestName ||
      ends.name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    return absl::InvalidArgumentError("--name takes up to 40 small letters, digits and hyphens");
  for (const std::string& name : arguments.only) ends.selection.only.insert(absl::AsciiStrToLower(name));
  for (const std::string& name : arguments.except) ends.selection.except.insert(absl::AsciiStrToLower(name));

  const absl::StatusOr<ClientOptions> source = OptionsOfSource(session, arguments.source);
  if (!source.ok()) return source.status();
  const ClientOptions& own = session.client().options();
  const bridge::ServerOptions old{is_consul ? bridge::Product::kConsul : bridge::Product::kEureka,
                                  is_consul ? arguments.consul : arguments.eureka,
                                  source->ca_file,
                                  source->cert_file,
                                  source->key_file,
                                  arguments.token_file,
                                  source->user,
                                  source->password};
  const bridge::ServerOptions cairn{bridge::Product::kCairn,
                                    arguments.to.empty() ? absl::StrJoin(own.endpoints, ",") : arguments.to,
                                    own.ca_file,
                                    own.cert_file,
                                    own.key_file,
                                    own.token_file,
                                    own.user,
                                    own.password};
  for (std::unique_ptr<bridge::Registry>* end : {&ends.old, &ends.cairn, &ends.cairn_for_pulse}) {
    const bool is_cairn = end != &ends.old;
    auto servers = bridge::Servers::Create(is_cairn ? cairn : old,
                                           end == &ends.cairn_for_pulse ? kMoveNeverStops : stop);
    if (!servers.ok()) return servers.status();
    *end = is_consul ? bridge::ConsulRegistry(*std::move(servers), is_cairn, ends.selection)
                     : bridge::EurekaRegistry(*std::move(servers), is_cairn, ends.selection);
  }
  return ends;
}

absl::Status ReadSide(bridge::Registry& registry, bridge::Listing* listing) {
  absl::StatusOr<bridge::Listing> read = registry.Read();
  if (!read.ok()) return registry.Failure("read", read.status());
  *listing = *std::move(read);
  return absl::OkStatus();
}

absl::Status ReadBothSides(bridge::Sides* sides) {
  absl::Status status = ReadSide(sides->old, &sides->in_old);
  if (status.ok()) status = ReadSide(sides->cairn, &sides->in_cairn);
  return status.ok() ? bridge::CheckSidesBelongTogether(*sides) : status;
}

std::string NextStepOfMove(const bridge::Sides& sides, const absl::Status& status) {
  const bool is_of_cairn = bridge::Registry::HasFailedAtCairn(status), is_consul = sides.old.has_keys();
  switch (bridge::CauseOf(status)) {
    case bridge::Cause::kUnreachable:
      return is_of_cairn ? "check --to, and that the members run" : "check its URL, and that it runs";
    case bridge::Cause::kWrongAddress:
      return absl::StrCat(is_of_cairn ? "check --to" : "check its URL",
                          is_consul ? "" : ". Most URLs end with /eureka");
    case bridge::Cause::kTls:
      return is_of_cairn ? "check --cacert, --cert and --key, and that --to serves TLS"
                         : "check --from-cacert, --from-cert and --from-key, and that the URL serves TLS";
    case bridge::Cause::kLogin:
      return is_of_cairn ? "pass --token-file with a valid token"
             : is_consul ? "pass --from-token-file with a token that Consul knows"
                         : "pass --from-user, and set CAIRN_FROM_PASSWORD";
    case bridge::Cause::kRight:
      return !is_of_cairn
                 ? "pass --from-token-file, with write on all services and nodes, and read on all keys and "
                   "sessions"
                 : absl::StrCat(
                       "pass --token-file for a user with the right service write on the namespace default",
                       is_consul ? " and on consul-nodes" : "");
    case bridge::Cause::kRightOnKeys:
      return "grant read on the keys to compare them, and write to copy them. Or choose keys with "
             "--only-keys or --no-keys";
    case bridge::Cause::kRateLimit:
      return "raise that limit, or try again when it has fewer requests";
    case bridge::Cause::kEurekaStarts:
      return "wait for wait-time-in-ms-when-sync-empty, by default five minutes, or list another server. If "
             "it lasts, a proxy or a role forbids the read";
    case bridge::Cause::kEurekaCsrf:
      return "let this login write. Spring Security must also exempt /eureka/** from its CSRF protection";
    case bridge::Cause::kOther:
      break;
  }
  return "";
}

int FailBridge(Session& session, const bridge::Sides& sides, const absl::Status& status) {
  PrintError(session.err(), session.format(), status, NextStepOfMove(sides, status));
  return kExitFailed;
}

}  // namespace cairn::client
