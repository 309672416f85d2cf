// cairn plan
#include "client/cli/plan/plan_command.h"

#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/cli/plan/capacity.h"
#include "client/cli/plan/capacity_data.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct CapacityArguments {
  RegistrySize size;
  int observers = 0;
  std::string ttl = "15s";
  std::string poll = "5s";
  std::string check_interval = "10s";
};

Json NeedToJson(const CapacityNeed& need) {
  return {{"cpu_cores", need.cpu_cores},
          {"network_bytes_per_s", need.network_bytes_per_s},
          {"memory_bytes", need.memory_bytes}};
}

std::string Rate(double bytes) { return absl::StrCat(FormatBytes(static_cast<int64_t>(bytes)), "/s"); }

std::string Cores(double cores) { return absl::StrFormat("%.*f", cores < 0.1 ? 3 : 2, cores); }

std::string Saved(double with_watches, double with_polling) {
  return with_polling > 0 ? absl::StrFormat("%.0f %%", (1 - with_watches / with_polling) * 100) : "-";
}

int Plan(Session& session, const CapacityArguments& arguments) {
  RegistrySize size = arguments.size;
  if (size.checked > size.instances) {
    return session.FailUsage(
        absl::InvalidArgumentError("--checked counts instances, so it cannot be above --services"));
  }
  for (const auto& [text, seconds] :
       {std::pair(&arguments.ttl, &size.ttl_s), std::pair(&arguments.poll, &size.poll_interval_s),
        std::pair(&arguments.check_interval, &size.check_interval_s)}) {
    const absl::StatusOr<absl::Duration> time = ParseTimeout(*text);
    if (!time.ok()) return session.FailUsage(time.status());
    *seconds = absl::ToDoubleSeconds(*time);
  }
  const auto files = static_cast<int64_t>(std::ceil(FilesForSilentZone(size) / 1000) * 1000);
  size.members += arguments.observers;  // An observer stores and applies as much as a follower.
  const absl::StatusOr<CapacityModel> model = CapacityModel::Parse(kMeasuredModel);
  if (!model.ok()) return session.Fail(model.status());
  const CapacityNeed watches = model->Needs(size, Following::kWatches);
  const CapacityNeed polling = model->Needs(size, Following::kPolling);
  if (session.json()) {
    session.PrintJson({{"members", arguments.size.members},
                       {"observers", arguments.observers},
                       {"watches", NeedToJson(watches)},
                       {"polling", NeedToJson(polling)},
                       {"open_files_for_checks", files},
                       {"measured_on", kMeasuredOn},
                       {"cpu_off_by", kMeasuredCpuError}});
    return kExitOk;
  }
  Table table({"CLIENTS THAT", ">CPU (CORES)", ">NETWORK", ">MEMORY"});
  const auto row = [&](const std::string& name, const CapacityNeed& need) {
    table.Add({name, Cores(need.cpu_cores), Rate(need.network_bytes_per_s),
               FormatBytes(static_cast<int64_t>(need.memory_bytes))});
  };
  row("watch", watches);
  row(absl::StrCat("poll every ", arguments.poll), polling);
  table.Add({"watches save", Saved(watches.cpu_cores, polling.cpu_cores),
             Saved(watches.network_bytes_per_s, polling.network_bytes_per_s),
             Saved(watches.memory_bytes, polling.memory_bytes)});
  table.Print(session.out());
  const std::string observers =
      arguments.observers == 0
          ? ""
          : absl::StrCat(" and ", arguments.observers, arguments.observers == 1 ? " observer" : " observers");
  session.out() << absl::StrFormat(
      "%.0f members%s together. Coefficients of %s; CPU of loads that the fit had not seen was off by %.0f "
      "%%: "
      "plan for twice as much.\n",
      arguments.size.members, observers, kMeasuredOn, kMeasuredCpuError * 100);
  if (files > 0) {
    session.out() << "Allow each member " << files
                  << " open files, for the day when a third of the checks waits for a timeout of 5s.\n";
  }
  return kExitOk;
}

}  // namespace

void AddPlanCommand(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<CapacityArguments>();
  RegistrySize& size = arguments->size;
  CLI::App* command = app.add_subcommand("plan", "What a registry and configurations of a certain size need");
  command->footer(
      "By the linear model of docs/internals/capacity-model.md, with coefficients measured on real members; "
      "asks no cluster.\n\n"
      "Examples:\n"
      "  cairn plan --services 2000 --clients 500 --rate 5 --members 3\n"
      "  cairn plan --services 20000 --clients 5000 --rate 50 --members 5 --ttl 30s --heartbeats-per-call "
      "20\n"
      "  cairn plan --services 2000 --clients 500 --rate 5 --members 3 --config-clients 2000 --release-rate "
      "0.1\n"
      "  cairn plan --services 30000 --checked 30000 --clients 3000 --rate 5 --members 3\n"
      "  cairn -o json plan --services 2000 --clients 500 --rate 5 --members 3 | jq .watches.cpu_cores");
  const auto number = [&](const char* name, double* value, const char* what, double least) {
    return command->add_option(name, *value, what)->check(CLI::Range(least, 1e9));
  };
  number("--services", &size.instances, "Instances of services that are registered", 1)->required();
  number("--clients", &size.clients, "Clients that look for services", 0)->required();
  number("--rate", &size.changes_per_s, "Changes a second: registrations, removals, changes of state", 0)
      ->required();
  command->add_option("--members", size.members, "Members of the cluster")
      ->required()
      ->check(CLI::IsMember({1, 3, 5, 7}));
  command->add_option("--observers", arguments->observers, "Observers beside those members")
      ->check(CLI::Range(0, 8));
  number("--instances-per-service", &size.instances_per_service, "Instances that a service has", 1)
      ->capture_default_str();
  number("--services-per-client", &size.services_per_client, "Services that a client follows", 0)
      ->capture_default_str();
  number("--heartbeats-per-call", &size.heartbeats_per_call, "Instances that share a heartbeat message", 1)
      ->capture_default_str();
  number("--config-clients", &size.config_clients, "Clients that watch a configuration", 0)
      ->capture_default_str();
  number("--clients-per-config", &size.clients_per_config, "Clients that watch the same configuration", 1)
      ->capture_default_str();
  number("--release-rate", &size.releases_per_s, "Releases of configurations a second", 0)
      ->capture_default_str();
  number("--checked", &size.checked, "Instances that have an HTTP check instead of a TTL", 0)
      ->capture_default_str();
  command->add_option("--check-interval", arguments->check_interval, "How often the members run a check")
      ->capture_default_str();
  command->add_option("--ttl", arguments->ttl, "TTL of an instance; three heartbeats in each")
      ->capture_default_str();
  command->add_option("--poll-interval", arguments->poll, "How often a client asks that does not watch")
      ->capture_default_str();
  Runs(command, action, arguments, Plan);
}

}  // namespace cairn::client
