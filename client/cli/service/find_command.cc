// `cairn service find`, which answers what runs on a host.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/service/service_arguments.h"
#include "client/registry_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/service_text.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct FindArguments {
  std::string address;
  std::string name_space;
};

// Returns all pages as one. The header is that of the last page, and the total is the largest of any page.
absl::StatusOr<v1::ListInstancesResponse> JoinInstancePages(Session& session,
                                                            v1::ListInstancesRequest request) {
  constexpr uint32_t kPage = 1'000;
  request.set_limit(kPage);
  v1::ListInstancesResponse all;
  for (bool more = true; more; request.set_offset(static_cast<uint32_t>(all.instances_size()))) {
    const absl::StatusOr<v1::ListInstancesResponse> page =
        RegistryClient(session.client()).ListInstances(request);
    if (!page.ok()) return page.status();
    const uint32_t total = std::max(all.total(), page->total());
    all.MergeFrom(*page);
    all.set_total(total);
    more = page->more();
  }
  return all;
}

bool HasEachInstanceOnce(const v1::ListInstancesResponse& list) {
  std::set<std::tuple<std::string_view, std::string_view, std::string_view>> names;
  for (const v1::Instance& instance : list.instances()) {
    if (!names.emplace(instance.namespace_(), instance.service(), instance.id()).second) return false;
  }
  return names.size() == list.total();
}

// A change between two pages can move an instance across their border. The list is then read again.
absl::StatusOr<v1::ListInstancesResponse> ListAllInstances(Session& session,
                                                           const v1::ListInstancesRequest& request) {
  constexpr int kReadings = 10;
  for (int reading = 0; reading < kReadings; ++reading) {
    absl::StatusOr<v1::ListInstancesResponse> all = JoinInstancePages(session, request);
    if (!all.ok() || HasEachInstanceOnce(*all)) return all;
  }
  return absl::AbortedError(
      "the instances at this address change faster than they can be listed: "
      "try again, or narrow the search with --namespace");
}

// A slip must not look like a host on which nothing runs.
bool CanNameHost(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char each) {
    return absl::ascii_isgraph(each) && each != '/' && each != '*';
  });
}

int FindAtAddress(Session& session, const FindArguments& arguments) {
  v1::Instance wanted;
  if (!CanNameHost(arguments.address))
    return session.FailUsage(
        absl::InvalidArgumentError("give one host name or IP address, not a URL or a range"));
  if (absl::Status status = ParseAddress(arguments.address, &wanted); !status.ok())
    return session.FailUsage(status);
  v1::ListInstancesRequest request;
  request.set_address(wanted.address());
  request.set_namespace_(arguments.name_space);
  request.set_all_namespaces(arguments.name_space.empty());
  const absl::StatusOr<v1::ListInstancesResponse> found = ListAllInstances(session, request);
  if (!found.ok()) return session.Fail(found.status());
  std::vector<v1::Instance> instances;
  for (const v1::Instance& instance : found->instances()) {
    bool has_port = wanted.ports().empty();
    for (const v1::Port& port : instance.ports())
      has_port = has_port || port.number() == wanted.ports(0).number();
    if (has_port) instances.push_back(instance);
  }
  if (session.json()) {
    JsonPrinter json(session.out());
    json->BeginObject();
    json.Tree("header", ToJson(found->header()));
    json.List("instances", instances);
    json->EndObject();
  } else if (instances.empty()) {
    session.Note(absl::StrCat("no service that you may read has an instance at ",
                              Printable(arguments.address),
                              ". Names are not resolved, so give the address as it was registered"));
  } else {
    PrintInstancesOfServices(session.out(), instances);
  }
  return instances.empty() ? kExitNo : kExitOk;
}

}  // namespace

void AddServiceFind(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<FindArguments>();
  CLI::App* command = service.add_subcommand("find", "Show what runs on a host, failures first");
  command->footer(
      "Searches all services that you may read. Ends with 3 when there is no instance.\n\n"
      "Examples:\n"
      "  cairn service find 10.0.0.7\n"
      "  cairn service find 10.0.0.7:8080\n"
      "  cairn -o json service find db-3.example.com | jq -r '.instances[].service'");
  command->add_option("address", arguments->address, "HOST, HOST:PORT or [IPV6]:PORT")->required();
  AddNamespace(*command, &arguments->name_space);
  command->get_option("--namespace")->description("Only this namespace; all when left out");
  Runs(command, action, arguments, FindAtAddress);
}

}  // namespace cairn::client
