// Follows a service with the C++ library. benchmarks/width_rows/libraries.py describes its arguments and
// lines.
#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/balancer.h"
#include "client/client.h"

namespace cairn::client {
namespace {

// It includes the report, as a program's pick does.
double NanosecondsOfPick(ServiceResolver& resolver, const std::string& kind, balance::Policy policy) {
  constexpr int kPicks = 200'000;
  const bool is_plain = kind == "plain";
  Balancer balancer(resolver, {.picker = {.policy = policy, .zone_first = !is_plain}, .zone = "z1"});
  const bool has_keys = policy == balance::Policy::kRingHash || policy == balance::Policy::kMaglev;
  const auto state = resolver.state();
  std::vector<std::string> avoid;
  if (kind == "avoid") avoid = {state->instances[1].id(), state->instances[4].id()};
  balancer.Pick({}).IgnoreError();
  const auto began = std::chrono::steady_clock::now();
  for (int pick = 0; pick < kPicks; ++pick)
    balancer.Pick({.key = has_keys ? absl::StrCat(pick) : "", .avoid = avoid})->Report(true);
  return std::chrono::duration<double, std::nano>(std::chrono::steady_clock::now() - began).count() / kPicks;
}

int RunFollower(const std::string& endpoint, const std::string& service, const std::string& cache) {
  const auto print_mark = [](const ServiceState& state) {
    std::cout << state.instances[0].metadata().at("v") + "\n" << std::flush;
  };
  const auto client = Client::Create({.endpoints = {endpoint}});
  if (!client.ok()) return 1;
  const auto resolver =
      ServiceResolver::Start(**client, {.service = service, .snapshot_file = cache, .on_change = print_mark});
  if (!resolver.ok()) return 1;
  for (std::string kind, policy; std::cin >> kind >> policy;) {
    const balance::Policy parsed = balance::ParsePolicy(policy).value_or(balance::Policy::kSmoothWeighted);
    std::cout << NanosecondsOfPick(**resolver, kind, parsed) << '\n' << std::flush;
  }
  return 0;
}

}  // namespace
}  // namespace cairn::client

int main(int argc, char** argv) {
  return argc == 4 ? cairn::client::RunFollower(argv[1], argv[2], argv[3]) : 2;
}
