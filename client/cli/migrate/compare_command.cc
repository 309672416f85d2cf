// `cairn migrate compare`: its options and the printed result.
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/cli/migrate/commands.h"
#include "client/cli/migrate/comparison.h"
#include "client/cli/migrate/source_login.h"
#include "client/endpoint.h"
#include "client/error.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"
#include "proto/errors.h"

namespace cairn::client {
namespace {

struct CompareArguments {
  std::string endpoints;
  SourceLogin login;
};

absl::StatusOr<std::unique_ptr<Client>> ConnectToSource(Session& session, const CompareArguments& arguments) {
  absl::StatusOr<ClientOptions> options = OptionsOfSource(session, arguments.login);
  if (!options.ok()) return options.status();
  options->endpoints = SplitEndpoints(arguments.endpoints);
  options->timeout = session.client().options().timeout;
  options->starts_with_first_endpoint = true;
  return Client::Create(*options);
}

std::string NextStepOfComparison(const absl::Status& status, bool is_of_source) {
  const std::string text(status.message());
  for (const ClientError error :
       {ClientError::kUserEmpty, ClientError::kPermissionDenied, ClientError::kAuthFailed}) {
    if (text.starts_with(InfoOf(error).text))
      return absl::StrCat("log in as a user with role root: ", is_of_source ? "--from-user" : "--user",
                          " NAME");
  }
  if (!is_of_source) return NextStep(status);
  return "check --from, and for TLS also --from-cacert, --from-cert and --from-key; a slow cluster needs a "
         "longer --timeout";
}

int FailComparison(Session& session, const Comparison& comparison, const absl::Status& status) {
  const bool is_of_source = comparison.source.has_failed;
  if (!is_of_source && !comparison.target.has_failed) return session.FailUsage(status);
  const absl::Status named(status.code(), absl::StrCat("cannot read the ", is_of_source ? "source" : "target",
                                                       ": ", status.message()));
  PrintError(session.err(), session.format(), named, NextStepOfComparison(status, is_of_source));
  return kExitFailed;
}

Json JsonOfCompared(const ComparedCluster& cluster) {
  return {{"cluster_id", FormatId(cluster.id)}, {"revision", cluster.revision}, {"keys", cluster.keys},
          {"leases", cluster.leases},           {"users", cluster.users},       {"roles", cluster.roles}};
}

Json JsonOfComparison(const Comparison& comparison) {
  Json differences = Json::array();
  for (const ClusterDifference& difference : comparison.differences) {
    Json one = {{"kind", difference.kind}, {"text", difference.text}};
    if (!difference.name.empty()) one["name"] = BytesToJson(difference.name);
    differences.push_back(std::move(one));
  }
  return {{"equal", comparison.difference_count == 0},
          {"source", JsonOfCompared(comparison.source)},
          {"target", JsonOfCompared(comparison.target)},
          {"difference_count", comparison.difference_count},
          {"differences", std::move(differences)}};
}

void PrintComparison(std::ostream& out, const Comparison& comparison) {
  for (const ComparedCluster* cluster : {&comparison.source, &comparison.target}) {
    out << cluster->name << ": revision " << cluster->revision << ", keys " << cluster->keys << ", leases "
        << cluster->leases << ", users " << cluster->users << ", roles " << cluster->roles << '\n';
  }
  if (comparison.difference_count == 0) {
    out << "The clusters are equal.\n";
    return;
  }
  for (const ClusterDifference& difference : comparison.differences) {
    out << "  " << difference.kind << (difference.name.empty() ? "" : " ") << Cell(difference.name) << ": "
        << difference.text << '\n';
  }
  const uint64_t unnamed = comparison.difference_count - comparison.differences.size();
  if (unnamed > 0) out << "  and " << unnamed << " more\n";
  out << "The clusters differ. Stop all writers, let short leases expire, and restore a new snapshot.\n";
}

int RunComparison(Session& session, const CompareArguments& arguments) {
  const absl::StatusOr<std::unique_ptr<Client>> source = ConnectToSource(session, arguments);
  if (!source.ok()) return session.FailUsage(source.status());
  Comparison comparison{.source = {.client = **source, .name = "source"},
                        .target = {.client = session.client(), .name = "target"}};
  absl::Status status;
  {
    Progress progress(session.progress());
    status = CompareClusters(&comparison, progress);
  }
  if (!status.ok()) return FailComparison(session, comparison, status);
  if (session.json()) {
    session.PrintJson(JsonOfComparison(comparison));
  } else {
    PrintComparison(session.out(), comparison);
  }
  return comparison.difference_count == 0 ? kExitOk : kExitNo;
}

}  // namespace

void AddCompareCommand(CLI::App& migrate, Action* action) {
  CLI::App* compare =
      migrate.add_subcommand("compare", "Compare this cluster with the cluster that it was copied from");
  compare->footer(
      "Stop all writers, and let their short leases expire before you save the snapshot.\n"
      "The command compares each key's value, revisions, version and lease, and then the leases,\n"
      "users and roles. It cannot see passwords, and does not compare history. It names the first\n"
      "ten differences and ends with 3. A write during the comparison counts as a difference.\n"
      "--from names the source, and --endpoints the target. Either may be etcd or cairn. With\n"
      "authentication, both logins need role root.\n\n"
      "Examples:\n"
      "  cairn migrate compare --from 10.0.0.20:2379\n"
      "  cairn --user root migrate compare --from https://etcd1:2379 --from-cacert ca.crt --from-user root");
  auto arguments = std::make_shared<CompareArguments>();
  compare->add_option("--from", arguments->endpoints, "The source's members, separated by commas")
      ->type_name("ENDPOINTS")
      ->required();
  AddSourceLoginOptions(compare, &arguments->login);
  Runs(compare, action, arguments, RunComparison);
}

}  // namespace cairn::client
