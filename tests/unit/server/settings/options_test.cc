#include "server/settings/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "server/settings/settings.h"
#include "tests/unit/server/settings/options_world.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(OptionsTest, TheDatacenterIsOneDnsLabel) {
  EXPECT_EQ(World{}.MustParse().datacenter, "dc1");
  EXPECT_EQ(World{{"--datacenter=EU-west_1"}}.MustParse().datacenter, "eu-west_1");
  EXPECT_THAT(World{{"--datacenter=eu.west"}}.Refusal(), HasSubstr("1 to 63 letters"));
  EXPECT_THAT(World{{"--datacenter=service"}}.Refusal(), HasSubstr("DNS names reserve"));
}

TEST(OptionsTest, StartsOneMemberOnLoopbackWithoutAnySetting) {
  const Options options = World{}.MustParse();
  EXPECT_EQ(options.name, "default");
  EXPECT_EQ(options.data_dir, "default.cairn");
  EXPECT_EQ(JoinUrls(options.listen_client_urls), "http://127.0.0.1:2379");
  EXPECT_TRUE(options.UrlsOf("listen-registry-urls").empty());
  EXPECT_TRUE(options.UrlsOf("listen-consul-urls").empty());
  EXPECT_EQ(JoinUrls(options.advertise_client_urls), "http://127.0.0.1:2379");
  EXPECT_EQ(JoinUrls(options.listen_peer_urls), "http://127.0.0.1:2380");
  ASSERT_EQ(options.initial_cluster.size(), 1u);
  EXPECT_EQ(options.initial_cluster[0].name, "default");
  EXPECT_EQ(JoinUrls(options.initial_cluster[0].peer_urls), "http://127.0.0.1:2380");
  EXPECT_EQ(options.heartbeat_interval, absl::Milliseconds(100));
  EXPECT_EQ(options.election_timeout, absl::Seconds(1));
  EXPECT_EQ(options.max_txn_ops, 128);
  EXPECT_EQ(options.max_request_bytes, 1572864u);
  EXPECT_EQ(options.watch_progress_notify_interval, absl::Minutes(10));
  EXPECT_FALSE(options.ListensBeyondLoopback());
}

TEST(OptionsTest, ALimitThatEtcdAcceptsTakesTheNearestValue) {
  const Options large = World{{"--max-request-bytes=33554432", "--max-txn-ops=18446744073709551615",
                               "--watch-progress-notify-interval=100000h"}}
                            .MustParse();
  EXPECT_EQ(large.max_request_bytes, 10U << 20);
  EXPECT_EQ(large.max_txn_ops, 100'000);
  EXPECT_EQ(large.watch_progress_notify_interval, absl::Hours(24 * 365));
  const Options small = World{{"--snapshot-count=1", "--watch-progress-notify-interval=1ms",
                               "--grpc-keepalive-interval=1ms", "--auto-compaction-retention=1ms"}}
                            .MustParse();
  EXPECT_EQ(small.snapshot_count, 10U);
  EXPECT_EQ(small.watch_progress_notify_interval, absl::Milliseconds(100));
  EXPECT_EQ(small.grpc_keepalive_interval, absl::Milliseconds(100));
  EXPECT_EQ(small.auto_compaction.period, absl::Seconds(1));
  const Options mixed =
      World{{"--auto-compaction-mode=revision", "--auto-compaction-retention=1h", "--backend-batch-limit=-1"}}
          .MustParse();
  EXPECT_EQ(mixed.auto_compaction.mode, AutoCompaction::Mode::kOff);
  const Options zero =
      World{{"--max-txn-ops=0", "--snapshot-count=0", "--watch-progress-notify-interval=0"}}.MustParse();
  EXPECT_EQ(zero.max_txn_ops, 128);
  EXPECT_EQ(zero.snapshot_count, 65'536U);
  EXPECT_EQ(zero.watch_progress_notify_interval, absl::Minutes(10));
}

TEST(OptionsTest, ARetentionWinsOverTheSoftOne) {
  const std::string soft = "--auto-compaction-soft-retention=30m";
  const AutoCompaction alone = World{{soft}}.MustParse().auto_compaction;
  EXPECT_EQ(alone.period, absl::Minutes(30));
  EXPECT_TRUE(alone.is_soft);
  const AutoCompaction both =
      World{{soft, "--auto-compaction-mode=revision", "--auto-compaction-retention=5"}}
          .MustParse()
          .auto_compaction;
  EXPECT_EQ(both.revisions, 5);
  EXPECT_FALSE(both.is_soft);
  const AutoCompaction off = World{{soft, "--auto-compaction-retention=0"}}.MustParse().auto_compaction;
  EXPECT_EQ(off.mode, AutoCompaction::Mode::kOff);
  EXPECT_FALSE(off.is_soft);
}

TEST(OptionsTest, HistoryGivesWayUnlessARetentionIsSet) {
  EXPECT_TRUE(World{}.MustParse().auto_compaction.is_soft);
  EXPECT_TRUE(World{{"--auto-compaction-mode=periodic"}}.MustParse().auto_compaction.is_soft);
  EXPECT_FALSE(World{{"--auto-compaction-retention=0"}}.MustParse().auto_compaction.is_soft);
  EXPECT_FALSE(World{{"--auto-compaction-soft-retention=0"}}.MustParse().auto_compaction.is_soft);
}

TEST(OptionsTest, ZooKeepersPortTurnsCompactionOnUnlessItIsSet) {
  using Mode = AutoCompaction::Mode;
  const std::string port = "--listen-zookeeper-urls=zk://127.0.0.1:2181";
  EXPECT_EQ(World{}.MustParse().auto_compaction.mode, Mode::kOff);
  for (const World& world : {World{{port}}, World{{port, "--auto-compaction-mode=revision"}}}) {
    const Options options = world.MustParse();
    EXPECT_EQ(options.auto_compaction.mode, Mode::kRevision);
    EXPECT_EQ(options.auto_compaction.revisions, 100'000);
    EXPECT_TRUE(options.auto_compaction.is_soft);
  }

  const Options hourly = World{{port, "--auto-compaction-retention=1"}}.MustParse();
  EXPECT_EQ(hourly.auto_compaction.mode, Mode::kPeriodic);
  EXPECT_EQ(hourly.auto_compaction.period, absl::Hours(1));

  for (const char* off : {"--auto-compaction-retention=0", "--auto-compaction-mode=periodic"}) {
    const absl::StatusOr<StartRequest> request = World{{port, off}}.Parse();
    ASSERT_TRUE(request.ok()) << request.status();
    EXPECT_EQ(request->options.auto_compaction.mode, Mode::kOff);
    const bool warns = std::ranges::any_of(
        request->notes, [](const StartNote& note) { return note.message.starts_with("history grows"); });
    EXPECT_NE(warns, request->options.auto_compaction.is_soft) << off;
  }
}

TEST(OptionsTest, ZooKeepersServicesPathIsANodesPath) {
  EXPECT_TRUE(World{{"--zookeeper-services-path=/services"}}.Parse().ok());
  for (const std::string path : {"services", "/services/", "/a//b"})
    EXPECT_THAT(World{{"--zookeeper-services-path=" + path}}.Refusal(), HasSubstr("write it like /services"));
}

TEST(OptionsTest, FoundsANewClusterUnlessToldToJoinOne) {
  EXPECT_FALSE(World{}.MustParse().join_existing);
  EXPECT_FALSE(World{{"--initial-cluster-state=new"}}.MustParse().join_existing);
}

TEST(OptionsTest, TakesAThreeMemberManifestOfEtcd) {
  const Options options =
      World{{"--name=n1", "--data-dir", "/var/lib/n1", "--listen-client-urls", "http://127.0.0.1:12379",
             "--advertise-client-urls", "http://127.0.0.1:12379", "--listen-peer-urls",
             "http://127.0.0.1:12380", "--initial-advertise-peer-urls", "http://127.0.0.1:12380",
             "--initial-cluster", "n1=http://127.0.0.1:12380,n2=http://127.0.0.1:22380,n3=http://[::1]:32380",
             "--initial-cluster-token", "t", "--initial-cluster-state", "existing"}}
          .MustParse();
  ASSERT_EQ(options.initial_cluster.size(), 3u);
  EXPECT_TRUE(options.join_existing);
  EXPECT_EQ(JoinUrls(options.initial_cluster[2].peer_urls), "http://[::1]:32380");
  EXPECT_EQ(options.initial_cluster_token, "t");
}

TEST(OptionsTest, TakesFlagsWithOneDashAsEtcdDoes) {
  EXPECT_EQ((World{{"-name", "x"}}.MustParse().name), "x");
}

TEST(OptionsTest, FlagWinsOverEnvironmentWinsOverFile) {
  World world;
  world.files["/c.yaml"] = "name: file\nmax-txn-ops: 7\nelection-timeout: 2000\n";
  world.arguments = {"--config-file=/c.yaml"};
  EXPECT_EQ(world.MustParse().name, "file");
  world.environment["ETCD_NAME"] = "etcd";
  EXPECT_EQ(world.MustParse().name, "etcd");
  world.environment["CAIRN_NAME"] = "cairn";
  EXPECT_EQ(world.MustParse().name, "cairn");
  world.arguments.push_back("--name=flag");
  EXPECT_EQ(world.MustParse().name, "flag");
  EXPECT_EQ(world.MustParse().max_txn_ops, 7);
  EXPECT_EQ(world.MustParse().election_timeout, absl::Seconds(2));
}

TEST(OptionsTest, TakesTheNameOfTheFileFromTheEnvironment) {
  World world;
  world.environment["ETCD_CONFIG_FILE"] = "/c.yaml";
  world.files["/c.yaml"] = "name: file\n";
  EXPECT_EQ(world.MustParse().name, "file");
}

TEST(OptionsTest, TakesAnEmptyKeyOfAFileAsNotSet) {
  World world;
  world.arguments = {"--config-file=/c.yaml"};
  world.files["/c.yaml"] = "wal-dir:\nname:\n";
  EXPECT_EQ(world.MustParse().name, "default");
}

TEST(OptionsTest, ReadsEverySpellingOfANumberButKeepsNamesAsWritten) {
  World world;
  world.arguments = {"--config-file=/c.yaml"};
  world.files["/c.yaml"] = "\xef\xbb\xbfname: 0x10\r\nmax-txn-ops: 0x10\r\ninsecure-listen: TRUE\r\n";
  EXPECT_EQ(world.MustParse().name, "0x10");
  EXPECT_EQ(world.MustParse().max_txn_ops, 16);
  EXPECT_TRUE(world.MustParse().insecure_listen);
}

TEST(OptionsTest, TakesAnEmptyVariableAsNotSet) {
  World world;
  world.environment = {{"ETCD_CERT_FILE", ""}, {"CAIRN_NAME", ""}, {"ETCD_INITIAL_CLUSTER", ""}};
  EXPECT_EQ(world.MustParse().name, "default");
  world.environment["ETCD_NAME"] = "etcd";
  EXPECT_EQ(world.MustParse().name, "etcd");
}

struct BadCase {
  std::vector<std::string> arguments;
  std::string expected;
};

TEST(OptionsTest, RefusesValuesThatMakeNoSenseAndSaysWhy) {
  const BadCase cases[] = {
      {{"--listen-client-urls=https://127.0.0.1:2379"}, "https needs --cert-file"},
      {{"--listen-registry-urls=https://127.0.0.1:8080"}, "https needs --cert-file"},
      {{"--listen-registry-urls=http://127.0.0.1:2379"}, "stands in --listen-client-urls too"},
      {{"--listen-consul-urls=http://0.0.0.0:8500"}, "there is no TLS"},
      {{"--listen-registry-urls=http://127.0.0.1:8080", "--listen-consul-urls=http://127.0.0.1:8080"},
       "stands in --listen-registry-urls too"},
      {{"--listen-peer-urls=https://127.0.0.1:2380"}, "https needs --peer-cert-file"},
      {{"--listen-peer-urls=unix://sock:1"}, "Unix sockets do not work"},
      {{"--listen-client-urls=ftp://127.0.0.1:1"}, "unknown scheme"},
      {{"--listen-client-urls=127.0.0.1:2379"}, "no scheme"},
      {{"--listen-client-urls=http://127.0.0.1"}, "no port"},
      {{"--listen-client-urls=http://127.0.0.1:0"}, "from 1 to 65535"},
      {{"--listen-client-urls=http://127.0.0.1:65536"}, "from 1 to 65535"},
      {{"--listen-client-urls=http://127.0.0.1:+1"}, "from 1 to 65535"},
      {{"--listen-client-urls=http://127.0.0.1:1/path"}, "nothing more"},
      {{"--listen-client-urls=http://user@127.0.0.1:1"}, "nothing more"},
      {{"--listen-client-urls=http://[::1:2379"}, "brackets"},
      {{"--listen-client-urls=http://::1:2379"}, "brackets"},
      {{"--listen-client-urls=http://127.0.0.1:1,http://127.0.0.1:1"}, "twice"},
      {{"--listen-client-urls="}, "missing"},
      {{"--listen-client-urls=http://example.com:2379"}, "needs an IP address"},
      {{"--listen-client-urls=http://0.0.0.0:2379"}, "--insecure-listen"},
      {{"--listen-peer-urls=http://10.0.0.1:2380"}, "--insecure-listen"},
      {{"--insecure-listen", "--listen-client-urls=http://0.0.0.0:2379"}, "reaches nobody"},
      {{"--listen-peer-urls=http://127.0.0.1:2379"}, "ports of their own"},
      {{"--initial-cluster=default"}, "name=http://HOST:PORT"},
      {{"--initial-cluster=default=http://127.0.0.1:2380,b=http://127.0.0.1:2380"}, "twice"},
      {{"--initial-cluster-state=other"}, "\"other\""},
      {{"--heartbeat-interval=0"}, "from 1 to"},
      {{"--heartbeat-interval=abc"}, "\"abc\""},
      {{"--election-timeout=499"}, "499 ms is less than 5 times"},
      {{"--election-timeout=50001"}, "50001"},
      {{"--max-txn-ops=many"}, "from 1 to"},
      {{"--max-request-bytes=-1"}, "from 1 to"},
      {{"--watch-progress-notify-interval=10"}, "like 30s"},
      {{"--log-level=loud"}, "debug, info, warn, error"},
      {{"--log-format=xml"}, "text, json"},
      {{"--name="}, "missing"},
      {{"--name=a,b"}, "comma"},
      {{"--data-dir="}, "missing"},
      {{"--no-such-flag"}, "--help"},
      {{"stray"}, "--help"},
      {{"--config-file=/none.yaml"}, "cannot read /none.yaml"},
  };
  for (const BadCase& bad : cases) {
    SCOPED_TRACE(bad.arguments.front());
    EXPECT_THAT((World{bad.arguments}.Refusal()), HasSubstr(bad.expected));
  }
}

TEST(OptionsTest, OnlyAMemberWithoutDataNeedsAnInitialClusterThatMakesSense) {
  const BadCase cases[] = {
      {{"--initial-cluster-state=existing"}, "names no other member"},
      {{"--initial-cluster=a=http://127.0.0.1:2380"}, "no member named \"default\""},
      {{"--initial-cluster=default=http://127.0.0.1:9", "--initial-advertise-peer-urls=http://127.0.0.1:8"},
       "make them equal"},
      {{"--insecure-listen", "--listen-peer-urls=http://0.0.0.0:2380"}, "reaches nobody"},
  };
  for (const BadCase& bad : cases) {
    SCOPED_TRACE(bad.arguments.front());
    const absl::Status checked = CheckInitialCluster(World{bad.arguments}.MustParse());
    EXPECT_EQ(checked.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(checked.message()), HasSubstr(bad.expected));
  }
  EXPECT_TRUE(CheckInitialCluster(World{}.MustParse()).ok());
}

TEST(OptionsTest, RefusesFilesThatMakeNoSense) {
  const std::pair<std::string, std::string> cases[] = {
      {"no-such-key: 1\n", "unknown setting"},
      {"name: a\nname: b\n", "twice"},
      {"- name\n", "YAML map"},
      {"name: [a, b]\n", "one value"},
      {"name: {a: b}\n", "one value"},
      {"config-file: /c.yaml\n", "unknown setting"},
      {"name: [a\n", "not YAML"},
      {"name: 'a\nmax-txn-ops: 7\n", "not closed"},
      {"name: a\n---\nmax-txn-ops: 7\n", "line 2"},
      {"insecure-listen: perhaps\n", "neither true nor false"},
      {"client-transport-security: {cert-file: x}\n", "needs --key-file too"},
  };
  for (const auto& [text, expected] : cases) {
    SCOPED_TRACE(text);
    World world;
    world.arguments = {"--config-file=/c.yaml"};
    world.files["/c.yaml"] = text;
    EXPECT_THAT(world.Refusal(), HasSubstr(expected));
  }
}

TEST(OptionsTest, RefusesEmptyValues) {
  for (const auto& [name, expected] :
       {std::pair("name", "1 to 255"), std::pair("data-dir", "is empty"),
        std::pair("listen-peer-urls", "no scheme"), std::pair("initial-cluster", "name=http://")}) {
    World world;
    world.arguments = {"--config-file=/c.yaml"};
    world.files["/c.yaml"] = std::string(name) + ": ''\n";
    EXPECT_THAT(world.Refusal(), HasSubstr(expected));
  }
}

TEST(OptionsTest, NamesTheSourceOfABadValue) {
  World world;
  world.environment["ETCD_HEARTBEAT_INTERVAL"] = "fast";
  EXPECT_THAT(world.Refusal(), StartsWith("environment variable ETCD_HEARTBEAT_INTERVAL: "));
}

TEST(OptionsTest, AllowsOtherMachinesOnlyWhenTold) {
  const Options options =
      World{{"--insecure-listen", "--listen-client-urls=http://10.0.0.1:2379"}}.MustParse();
  EXPECT_TRUE(options.ListensBeyondLoopback());
  EXPECT_EQ(JoinUrls(options.advertise_client_urls), "http://10.0.0.1:2379");
}

TEST(OptionsTest, TakesItsPeerAddressFromTheInitialCluster) {
  const Options options = World{{"--insecure-listen", "--listen-peer-urls=http://0.0.0.0:2380",
                                 "--initial-cluster=default=http://n1.example:2380"}}
                              .MustParse();
  EXPECT_EQ(JoinUrls(options.initial_advertise_peer_urls), "http://n1.example:2380");
}

TEST(OptionsTest, EveryListenSettingButThatOfDnsNeedsTlsBeyondLoopback) {
  for (const Setting& setting : AllSettings(ProtocolSettings())) {
    if (!setting.name.starts_with("listen-") || setting.name == "listen-dns-urls") continue;
    const std::string flag = "--" + std::string(setting.name);
    const std::string scheme(setting.scheme.empty() ? "http" : setting.scheme);
    EXPECT_THAT((World{{flag, scheme + "://10.0.0.1:7000"}}.Refusal()),
                StartsWith(flag + ": 10.0.0.1:7000: other machines could reach"));
  }
  EXPECT_THAT((World{{"--listen-dns-urls=dnss://127.0.0.1:53"}}.Refusal()), HasSubstr("no TLS: use dns://"));
}

TEST(OptionsTest, HelpShowsEverySettingAndNoRefusedOne) {
  const absl::StatusOr<StartRequest> request = World{{"--help"}}.Parse();
  ASSERT_TRUE(request.ok() && request->print.has_value());
  for (const Setting& setting : AllSettings(ProtocolSettings())) {
    EXPECT_THAT(*request->print, HasSubstr("--" + std::string(setting.name)));
  }
  EXPECT_THAT(*request->print, Not(HasSubstr("--wal-dir")));
  for (const absl::string_view line : absl::StrSplit(*request->print, '\n'))
    EXPECT_LE(line.size(), 110u) << line;
}

TEST(OptionsTest, VersionNamesTheProgram) {
  const absl::StatusOr<StartRequest> request = World{{"--version"}}.Parse();
  ASSERT_TRUE(request.ok() && request->print.has_value());
  EXPECT_THAT(*request->print, StartsWith("cairnd "));
}

TEST(OptionsTest, FinishUpgradesAfterTakesADurationOrNever) {
  EXPECT_EQ(World{}.MustParse().finish_upgrades_after, absl::Hours(24));
  EXPECT_EQ(World{{"--finish-upgrades-after=0"}}.MustParse().finish_upgrades_after, absl::ZeroDuration());
  EXPECT_EQ(World{{"--finish-upgrades-after=never"}}.MustParse().finish_upgrades_after,
            absl::InfiniteDuration());
  EXPECT_THAT(std::string(World{{"--finish-upgrades-after=-1h"}}.Parse().status().message()),
              HasSubstr("finish-upgrades-after"));
}

}  // namespace
}  // namespace cairn::server
