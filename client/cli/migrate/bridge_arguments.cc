#include "client/cli/migrate/bridge_arguments.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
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
  const bridge::ServerOptions old{is_consul ? arguments.consul : arguments.eureka,
                                  source->ca_file,
                                  source->cert_file,
                                  source->key_file,
                                  arguments.token_file,
                                  source->user,
                                  source->password};
  const bridge::ServerOptions cairn{arguments.to.empty() ? absl::StrJoin(own.endpoints, ",") : arguments.to,
                                    own.ca_file,
                                    own.cert_file,
                                    own.key_file,
                                    own.token_file,
                                    own.user,
                                    own.password};
  static const std::atomic<bool> kNever = false;
  for (std::unique_ptr<bridge::Registry>* end : {&ends.old, &ends.cairn, &ends.cairn_for_pulse}) {
    const bool is_cairn = end != &ends.old;
    auto servers =
        bridge::Servers::Create(is_cairn ? cairn : old, end == &ends.cairn_for_pulse ? kNever : stop);
    if (!servers.ok()) return servers.status();
    *end = is_consul ? bridge::ConsulRegistry(*std::move(servers), is_cairn, ends.selection)
                     : bridge::EurekaRegistry(*std::move(servers), is_cairn);
  }
  return ends;
}

absl::Status ReadSide(bridge::Registry& registry, bridge::Listing* listing) {
  absl::StatusOr<bridge::Listing> read = registry.Read();
  if (!read.ok())
    return {read.status().code(),
            absl::StrCat("cannot read ", registry.name(), ": ", read.status().message())};
  *listing = *std::move(read);
  return absl::OkStatus();
}

absl::Status ReadBothSides(bridge::Sides* sides) {
  absl::Status status = ReadSide(sides->old, &sides->in_old);
  if (status.ok()) status = ReadSide(sides->cairn, &sides->in_cairn);
  return status.ok() ? bridge::CheckSidesBelongTogether(*sides) : status;
}

int FailBridge(Session& session, const bridge::Sides& sides, const absl::Status& status) {
  const bool is_of_cairn = absl::StartsWith(status.message(), "cannot read cairn") ||
                           absl::StartsWith(status.message(), "cannot write to cairn");
  const bool is_consul = std::string_view(sides.old.protocol()) == "Consul";
  std::string next_step;
  if (absl::IsPermissionDenied(status)) {
    next_step =
        is_of_cairn
            ? absl::StrCat(
                  "pass --token-file for a user with the right service write on the namespace default",
                  is_consul ? ", and on consul-nodes" : "")
        : is_consul ? "pass --from-token-file, with the right to write all services and nodes"
                    : "pass --from-user, and set CAIRN_FROM_PASSWORD";
  } else if (!absl::IsFailedPrecondition(status)) {
    next_step = absl::StrCat(
        is_of_cairn ? "check --to, and for TLS also --cacert, --cert and --key"
                    : "check its URL and login, and for TLS also --from-cacert, --from-cert and --from-key",
        is_consul ? "" : ". Most URLs end with /eureka");
  }
  PrintError(session.err(), session.format(), status, next_step);
  return kExitFailed;
}

}  // namespace cairn::client
