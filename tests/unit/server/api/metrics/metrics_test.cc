// What a scrape shows, by its families: names are an interface that dashboards and alerts rest on.
#include "server/api/metrics/metrics.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>

#include "boost/asio/io_context.hpp"
#include "gmock/gmock.h"
#include "server/api/etcd/door.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::AnyOf;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;

class NoRandom final : public Random {
 public:
  uint64_t Next() override { return 1; }
};

class MetricsTest : public ::testing::Test {
 protected:
  MetricsTest() {
    EtcdDoorOptions options;
    options.random = &random_;
    end_long_calls_ = RegisterEtcdServices(rpc_, kernel_, options);
    sources_->kernel = &kernel_;
    sources_->rpc = &rpc_;
    sources_->syncs = &syncs_;
    sources_->health = RegisterHealth(router_, kernel_);
    sources_->data_dir = "/";
    RegisterMetrics(router_, sources_);
  }

  HttpResponse Scrape() {
    const std::shared_ptr<FakeResponder> responder = Begin(router_, "GET", "/metrics");
    kernel_.Settle();
    return responder->answer.value_or(HttpResponse::Text(0, "no answer"));
  }

  boost::asio::io_context io_;
  NoRandom random_;
  LocalKernel kernel_;
  rpc::Server rpc_{io_, rpc::ServerOptions()};
  EndLongCalls end_long_calls_;
  SyncStats syncs_;
  HttpRouter router_;
  const std::shared_ptr<MetricsSources> sources_ = std::make_shared<MetricsSources>();
};

TEST_F(MetricsTest, AScrapeIsPrometheusTextFormat) {
  const HttpResponse answer = Scrape();
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.content_type, "text/plain; version=0.0.4; charset=utf-8");
  // POSIX extended regular expressions.
  const auto help = MatchesRegex(R"(# HELP [a-z_][a-z0-9_]* [^ ].*\.)");
  const auto type = MatchesRegex(R"(# TYPE [a-z_][a-z0-9_]* (counter|gauge|histogram))");
  const auto sample = MatchesRegex(
      R"re([a-z_][a-z0-9_]*(\{[A-Za-z_][A-Za-z0-9_]*="[^"]*"(,[A-Za-z_][A-Za-z0-9_]*="[^"]*")*\})? [0-9][0-9.e+-]*)re");
  std::istringstream lines(answer.body);
  size_t count = 0;
  for (std::string line; std::getline(lines, line); ++count) {
    EXPECT_THAT(line, AnyOf(help, type, sample));
  }
  EXPECT_GT(count, 200u);
}

TEST_F(MetricsTest, EachNameIsOneFamilyAndEachSeriesThereOnce) {
  const MetricFamilies families = CollectMetrics(*sources_, ReadProcessStats(), ReadDiskSpace("/"));
  std::set<std::string> names;
  for (const prometheus::MetricFamily& family : families.families()) {
    EXPECT_TRUE(names.insert(family.name).second) << family.name << " is there twice";
    std::set<std::vector<prometheus::ClientMetric::Label>> series;
    for (const prometheus::ClientMetric& metric : family.metric) {
      EXPECT_TRUE(series.insert(metric.label).second) << family.name << " has a series twice";
    }
  }
}

TEST_F(MetricsTest, WhatDashboardsForEtcdUseIsThere) {
  const MetricFamilies families = CollectMetrics(*sources_, ReadProcessStats(), ReadDiskSpace("/"));
  std::set<std::string> names;
  for (const prometheus::MetricFamily& family : families.families()) names.insert(family.name);
  for (const char* name : {"etcd_server_has_leader",
                           "etcd_server_is_leader",
                           "etcd_server_leader_changes_seen_total",
                           "etcd_server_proposals_committed_total",
                           "etcd_server_proposals_applied_total",
                           "etcd_server_proposals_pending",
                           "etcd_server_proposals_failed_total",
                           "etcd_disk_wal_fsync_duration_seconds",
                           "etcd_disk_backend_commit_duration_seconds",
                           "etcd_mvcc_db_total_size_in_bytes",
                           "etcd_mvcc_db_total_size_in_use_in_bytes",
                           "etcd_server_quota_backend_bytes",
                           "etcd_debugging_mvcc_keys_total",
                           "etcd_debugging_mvcc_watcher_total",
                           "etcd_debugging_mvcc_watch_stream_total",
                           "etcd_debugging_mvcc_slow_watcher_total",
                           "etcd_network_client_grpc_received_bytes_total",
                           "etcd_network_client_grpc_sent_bytes_total",
                           "grpc_server_started_total",
                           "grpc_server_handled_total",
                           "process_resident_memory_bytes",
                           "process_cpu_seconds_total",
                           "process_open_fds",
                           "process_max_fds",
                           "process_start_time_seconds"}) {
    EXPECT_EQ(names.count(name), 1u) << name;
  }
}

TEST_F(MetricsTest, ValuesAreThoseOfTheParts) {
  syncs_.Add(absl::Milliseconds(3));
  const std::string text = Scrape().body;
  for (const char* line :
       {"\netcd_server_is_leader 1\n", "\netcd_server_proposals_committed_total 102\n",
        "\netcd_server_proposals_applied_total 101\n", "\netcd_mvcc_db_total_size_in_bytes 2000\n",
        "\netcd_mvcc_db_total_size_in_use_in_bytes 1000\n", "\netcd_server_quota_backend_bytes 3000\n",
        "\netcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.002\"} 0\n",
        "\netcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.004\"} 1\n",
        "\ncairn_members{kind=\"voter\"} 1\n", "\ncairn_members{kind=\"learner\"} 1\n",
        "\netcd_network_active_peers{Local=\"7\",Remote=\"8\"} 0\n",
        "\ngrpc_server_started_total{grpc_type=\"unary\",grpc_service=\"etcdserverpb.KV\",grpc_method="
        "\"Put\"} 0\n",
        "\ngrpc_server_started_total{grpc_type=\"bidi_stream\",grpc_service=\"etcdserverpb.Watch\",grpc_"
        "method="
        "\"Watch\"} 0\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

TEST_F(MetricsTest, AnAlarmIsSeen) {
  EXPECT_THAT(Scrape().body, HasSubstr("\ncairn_alarms{alarm=\"NOSPACE\"} 0\n"));
  internal::Command command;
  command.mutable_alarm_change()->set_member_id(storage::kSelf);
  command.mutable_alarm_change()->set_type(etcdserverpb::AlarmType::NOSPACE);
  kernel_.Propose(Caller::Anonymous(), std::move(command), [](storage::Result&&) {});
  EXPECT_THAT(Scrape().body, HasSubstr("\ncairn_alarms{alarm=\"NOSPACE\"} 1\n"));
  EXPECT_THAT(Scrape().body, HasSubstr("\ncairn_states_disputed 0\n"));
}

}  // namespace
}  // namespace cairn::server
