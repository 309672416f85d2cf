// The capacity model, and `cairn plan` on it.
#include "client/cli/plan/capacity.h"

#include <string>

#include "gmock/gmock.h"
#include "tests/unit/client/cairn/cli_fixture.h"

namespace cairn::client {
namespace {

using ::testing::HasSubstr;

// Each kind of work by itself would show: powers of ten.
constexpr char kModel[] = R"({
  "cpu_us": {"idle": 1000, "changes": {"once": 100, "each": 10}, "heartbeat_calls": {"once": 50, "each": 0},
             "heartbeats": {"once": 1, "each": 0}, "polls": {"once": 20, "each": 0}, "polled": {"once": 2, "each": 0},
             "events": {"once": 5, "each": 0}, "releases": {"once": 1000, "each": 500},
             "deliveries": {"once": 7, "each": 0}, "check_runs": {"once": 80, "each": 0}},
  "network_bytes": {"idle": 0, "changes": {"once": 0, "each": 100}, "heartbeat_calls": {"once": 0, "each": 0},
             "heartbeats": {"once": 0, "each": 0}, "polls": {"once": 10, "each": 0}, "polled": {"once": 100, "each": 0},
             "events": {"once": 200, "each": 0}, "releases": {"once": 0, "each": 0},
             "deliveries": {"once": 300, "each": 0}, "check_runs": {"once": 150, "each": 0}},
  "memory_bytes": {"idle": 1000000, "instances": {"once": 0, "each": 1000}, "watches": {"once": 500, "each": 0},
             "config_watches": {"once": 2000, "each": 0}, "checks": {"once": 900, "each": 0}}
})";

RegistrySize Size() {
  return {.instances = 100,
          .clients = 40,
          .changes_per_s = 2,
          .members = 3,
          .instances_per_service = 10,
          .ttl_s = 15,
          .heartbeats_per_call = 4,
          .services_per_client = 1,
          .poll_interval_s = 5};
}

TEST(CapacityTest, PollingCostsByClientsAndInstances) {
  const auto model = CapacityModel::Parse(kModel);
  ASSERT_TRUE(model.ok()) << model.status();
  const CapacityNeed need = model->Needs(Size(), Following::kPolling);
  // 20 heartbeats in 5 calls, 8 polls with 80 instances, 2 changes at three members.
  EXPECT_DOUBLE_EQ(need.cpu_cores * 1e6, 3 * 1000 + 2 * (100 + 30) + 5 * 50 + 20 + 8 * 20 + 80 * 2);
  EXPECT_DOUBLE_EQ(need.network_bytes_per_s, 2 * 300 + 8 * 10 + 80 * 100);
  EXPECT_DOUBLE_EQ(need.memory_bytes, 3 * 1'000'000 + 100 * 3000);
}

TEST(CapacityTest, WatchingCostsByChanges) {
  const auto model = CapacityModel::Parse(kModel);
  ASSERT_TRUE(model.ok()) << model.status();
  const CapacityNeed need = model->Needs(Size(), Following::kWatches);
  // 10 services, so that each change is told to 4 clients.
  EXPECT_DOUBLE_EQ(need.cpu_cores * 1e6, 3 * 1000 + 2 * (100 + 30) + 5 * 50 + 20 + 8 * 5);
  EXPECT_DOUBLE_EQ(need.network_bytes_per_s, 2 * 300 + 8 * 200);
  EXPECT_DOUBLE_EQ(need.memory_bytes, 3 * 1'000'000 + 100 * 3000 + 40 * 500);
}

TEST(CapacityTest, ConfigurationsCostByReleasesAndTheClientsOfEach) {
  const auto model = CapacityModel::Parse(kModel);
  ASSERT_TRUE(model.ok()) << model.status();
  RegistrySize size = Size();
  const CapacityNeed without = model->Needs(size, Following::kWatches);
  size.config_clients = 40;
  size.clients_per_config = 20;
  size.releases_per_s = 3;
  const CapacityNeed with = model->Needs(size, Following::kWatches);
  EXPECT_NEAR((with.cpu_cores - without.cpu_cores) * 1e6, 3 * (1000 + 3 * 500) + 3 * 20 * 7, 1e-3);
  EXPECT_DOUBLE_EQ(with.network_bytes_per_s - without.network_bytes_per_s, 3 * 20 * 300);
  EXPECT_DOUBLE_EQ(with.memory_bytes - without.memory_bytes, 40 * 2000);
  size.clients_per_config = 1000;  // more than there are
  EXPECT_DOUBLE_EQ(model->Needs(size, Following::kWatches).network_bytes_per_s - without.network_bytes_per_s,
                   3 * 40 * 300);
}

TEST(CapacityTest, CheckedInstancesCostRunsInsteadOfHeartbeats) {
  const auto model = CapacityModel::Parse(kModel);
  ASSERT_TRUE(model.ok()) << model.status();
  RegistrySize size = Size();
  const CapacityNeed without = model->Needs(size, Following::kWatches);
  size.checked = 100;
  const CapacityNeed with = model->Needs(size, Following::kWatches);
  // 10 runs replace 20 heartbeats in 5 calls.
  EXPECT_NEAR((with.cpu_cores - without.cpu_cores) * 1e6, 10 * 80 - (5 * 50 + 20), 1e-3);
  EXPECT_DOUBLE_EQ(with.network_bytes_per_s - without.network_bytes_per_s, 10 * 150);
  EXPECT_DOUBLE_EQ(with.memory_bytes - without.memory_bytes, 100 * 900);
}

TEST(CapacityTest, AModelThatLacksSomethingIsRefused) {
  EXPECT_FALSE(CapacityModel::Parse("").ok());
  EXPECT_FALSE(CapacityModel::Parse("[]").ok());
  std::string lacking = kModel;
  lacking.replace(lacking.find("\"polled\""), 8, "\"other\"");
  EXPECT_THAT(std::string(CapacityModel::Parse(lacking).status().message()),
              HasSubstr("cpu_us has no polled"));
}

class PlanTest : public CliTest {};

TEST_F(PlanTest, AnswersFromWhatWasMeasuredWithoutACluster) {
  const std::vector<const char*> plan = {"plan",   "--services", "2000",      "--clients", "500",
                                         "--rate", "5",          "--members", "3"};
  ASSERT_EQ(Run(plan), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("poll every 5s"));
  EXPECT_THAT(out_, HasSubstr("watches save"));
  const Json json = RunJson(plan);
  for (const char* following : {"watches", "polling"}) {
    EXPECT_GT(json[following]["cpu_cores"], 0);
    EXPECT_GT(json[following]["network_bytes_per_s"], 0);
    EXPECT_GT(json[following]["memory_bytes"], 1 << 20);
  }
}

TEST_F(PlanTest, MoreOfAnythingNeedsMore) {
  const auto cores = [&](const char* services, const char* clients, const char* rate, const char* members) {
    const Json json =
        RunJson({"plan", "--services", services, "--clients", clients, "--rate", rate, "--members", members});
    return json["polling"]["cpu_cores"].get<double>();
  };
  const double base = cores("1000", "100", "10", "3");
  EXPECT_GT(cores("9000", "100", "10", "3"), base);
  EXPECT_GT(cores("1000", "900", "10", "3"), base);
  EXPECT_GT(cores("1000", "100", "90", "3"), base);
  EXPECT_GT(cores("1000", "100", "10", "5"), base);
}

TEST_F(PlanTest, ChecksNeedProcessorsAndOpenFiles) {
  const auto plan = [](const char* checked, const char* interval) {
    return std::vector<const char*>{"plan",  "--services", "30000", "--clients", "0",     "--rate",
                                    "0",     "--members",  "3",     "--checked", checked, "--check-interval",
                                    interval};
  };
  const Json slow = RunJson(plan("30000", "10s")), quick = RunJson(plan("30000", "1s"));
  EXPECT_GT(quick["watches"]["cpu_cores"], 5 * slow["watches"]["cpu_cores"].get<double>());
  ASSERT_EQ(Run(plan("30000", "10s")), kExitOk) << err_;
  EXPECT_THAT(out_, HasSubstr("each member " + slow["open_files_for_checks"].dump() + " open files"));
  EXPECT_EQ(Run(plan("30001", "10s")), kExitUsage);
}

TEST_F(PlanTest, WrongSizesAreRefused) {
  EXPECT_EQ(Run({"plan"}), kExitUsage);
  EXPECT_EQ(Run({"plan", "--services", "0", "--clients", "1", "--rate", "1", "--members", "3"}), kExitUsage);
  EXPECT_EQ(Run({"plan", "--services", "1", "--clients", "1", "--rate", "1", "--members", "4"}), kExitUsage);
  EXPECT_EQ(Run({"plan", "--services", "1", "--clients", "1", "--rate", "1", "--members", "3", "--ttl", "x"}),
            kExitUsage);
}

}  // namespace
}  // namespace cairn::client
