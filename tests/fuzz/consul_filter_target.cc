// The expressions of Consul's ?filter=.
#include <string>

#include "gtest/gtest.h"
#include "server/api/consul/catalog/consul_filter.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

void FuzzConsulFilter(std::string_view input) {
  using server::ConsulFilter;
  using server::ConsulJson;
  static const ConsulJson kSample = ConsulJson::parse(R"({"Name": "", "Port": 0, "Up": true, "Tags": [""],
      "Meta": {}, "Service": {"ID": ""}, "Checks": [{"Status": "", "Tags": [""]}], "Lan": {"*": {"Port": 0}}})");
  static const ConsulJson kEntries = ConsulJson::parse(R"([{}, {"Tags": null, "Meta": null, "Checks": []},
      {"Name": "web-1", "Port": 80, "Up": true, "Tags": ["blue", "x y"], "Meta": {"env": "prod", "empty": ""},
       "Service": {"ID": "s"}, "Checks": [{"Status": "passing", "Tags": ["t"]}], "Lan": {"a": {"Port": 1}}}])");
  const absl::StatusOr<ConsulFilter> filter = ConsulFilter::Parse(input, kSample);
  if (!filter.ok()) {
    EXPECT_TRUE(absl::IsInvalidArgument(filter.status())) << filter.status();
    return;
  }
  const absl::StatusOr<ConsulFilter> opposite =
      ConsulFilter::Parse("not (" + std::string(input) + ")", kSample);
  for (const ConsulJson& entry : kEntries) {
    const bool is_taken = filter->Takes(entry);
    EXPECT_TRUE(!opposite.ok() || opposite->Takes(entry) != is_taken);
  }
}

const bool kHasConsulFilter =
    AddTarget("consul_filter",
              {FuzzConsulFilter, [] { return LiteralsOf({"server/api/consul/consul_filter_test.cc"}); }});

}  // namespace
}  // namespace cairn::fuzz
