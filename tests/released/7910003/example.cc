// The two C++ examples in client/README.md of release 7910003, with a program around them. Two lines
// differ from that page: the endpoints come from the command line, and the program waits for the resolver.
//
//   example ENDPOINT...
//
// It prints the target that the balancer picked for the service "compute", and the item "port" of the
// configuration acme/prod/shop. It writes two snapshot files into the working directory.
#include <iostream>
#include <string>
#include <vector>

#include "client/balancer.h"
#include "client/client.h"
#include "client/config_follower.h"
#include "client/service_resolver.h"

using namespace cairn;
using namespace cairn::client;

namespace {

absl::Status Ask(const std::string& target) {
  std::cout << "asked " << target << std::endl;
  return absl::OkStatus();
}

v1::ConfigClientIdentity Me() {
  v1::ConfigClientIdentity identity;
  identity.set_id("example");
  return identity;
}

absl::Status Use(const Configuration& next) {
  const std::string* port = next.Find("port");
  std::cout << "port " << (port == nullptr ? "missing" : *port) << std::endl;
  return absl::OkStatus();
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> endpoints(argv + 1, argv + argc);

  // clang-format off
auto client = Client::Create({.endpoints = endpoints});
auto resolver = ServiceResolver::Start(**client, {.service = "compute", .snapshot_file = "compute.cairn"});
(*resolver)->WaitUntilReady(absl::Seconds(60)).IgnoreError();  // Not on the page.
Balancer balancer(**resolver, {.picker = {.policy = balance::Policy::kLeastRequest}});
absl::Status status = balancer.Call({}, [&](const v1::Instance&, const std::string& target) {
  return Ask(target);  // UNAVAILABLE: it is tried at another instance
});

auto config = ConfigFollower::Start(**client, {.name_space = "acme/prod/shop", .client = Me(), .snapshot_file = "config.cairn",
                                               .apply = [](const Configuration& next) { return Use(next); }});
absl::Status ready = (*config)->WaitUntilReady(absl::Seconds(5));  // OK with the file alone, too
  // clang-format on

  // A busy machine may need more than the example's five seconds.
  if (!ready.ok()) ready = (*config)->WaitUntilReady(absl::Seconds(60));
  status.Update(ready);
  if (!status.ok()) std::cerr << status << '\n';
  return status.ok() ? 0 : 1;
}
