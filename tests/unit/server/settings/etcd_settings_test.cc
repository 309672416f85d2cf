// Start lines, variables and files that were written for etcd.
#include "server/settings/etcd_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/unit/server/settings/options_world.h"

namespace cairn::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

// Returns "LEVEL SETTING" for each line that the start logs.
std::vector<std::string> NotesOf(const World& world) {
  const absl::StatusOr<StartRequest> request = world.Parse();
  EXPECT_TRUE(request.ok()) << request.status();
  std::vector<std::string> notes;
  for (const StartNote& note : request.value_or(StartRequest()).notes) {
    notes.push_back(absl::StrCat(note.level == LogLevel::kInfo ? "info " : "warn ", note.setting));
  }
  return notes;
}

World WithSettingsFile(const std::string& text) { return {{"--config-file=/c"}, {}, {{"/c", text}}}; }

std::string VariableOf(const EtcdSetting& setting) {
  return "ETCD_" + absl::AsciiStrToUpper(absl::StrReplaceAll(std::string(setting.name), {{"-", "_"}}));
}

std::string AcceptedValueOf(const EtcdSetting& setting) {
  if (setting.accepted != EtcdSetting::kAnyValue) {
    return std::string(setting.accepted.substr(0, setting.accepted.find('|')));
  }
  if (setting.type == EtcdSetting::Type::kFeatureGates) return "InitialCorruptCheck=true";
  return setting.type == EtcdSetting::Type::kDuration ? "5s" : "1";
}

std::string RefusedValueOf(const EtcdSetting& setting) {
  if (setting.type == EtcdSetting::Type::kSwitch) return setting.accepted == "true" ? "0" : "1";
  return "77";
}

TEST(EtcdSettingsTest, AnAcceptedValueLogsOneLineInEachSource) {
  for (const EtcdSetting& setting : EtcdSettings()) {
    const std::string name(setting.name);
    const std::string value = AcceptedValueOf(setting);
    SCOPED_TRACE(name);
    EXPECT_THAT(NotesOf({{"--" + name + "=", "--name=a"}}), IsEmpty());
    if (value.empty()) continue;
    EXPECT_THAT(NotesOf({{absl::StrCat("--", name, "=", value)}}), ElementsAre("info --" + name));
    EXPECT_THAT(NotesOf({{}, {{VariableOf(setting), value}}}),
                ElementsAre("info environment variable " + VariableOf(setting)));
    EXPECT_THAT(NotesOf(WithSettingsFile(absl::StrCat(name, ": '", value, "'"))),
                ElementsAre("info " + name + " in /c"));
  }
}

TEST(EtcdSettingsTest, AnotherValueIsRefusedWithTheReasonInEachSource) {
  for (const EtcdSetting& setting : EtcdSettings()) {
    if (setting.accepted == EtcdSetting::kAnyValue) continue;
    const std::string name(setting.name);
    const std::string value = RefusedValueOf(setting);
    const auto reason = HasSubstr(std::string(setting.reason));
    SCOPED_TRACE(name);
    EXPECT_THAT(World{{absl::StrCat("--", name, "=", value)}}.Refusal(),
                AllOf(StartsWith("--" + name), reason));
    EXPECT_THAT(WithSettingsFile(absl::StrCat(name, ": ", value)).Refusal(),
                AllOf(StartsWith(name + " in /c"), reason));
    const World by_variable{{}, {{VariableOf(setting), value}}};
    if (setting.was_unknown) {
      EXPECT_THAT(NotesOf(by_variable), ElementsAre("warn environment variable " + VariableOf(setting)));
    } else {
      EXPECT_THAT(by_variable.Refusal(), AllOf(HasSubstr(VariableOf(setting)), reason));
    }
  }
}

TEST(EtcdSettingsTest, VariablesThatTheFirstReleaseIgnoredNeverStopAStart) {
  const World world{{},
                    {{"ETCD_FEATURE_GATES", "Nonsense"},
                     {"CAIRN_DATACENTER", "us east"},
                     {"ETCD_DATACENTER", "west"},
                     {"ETCD_WARNING_UNARY_REQUEST_DURATION", "soon"},
                     {"ETCD_VERSION", "v3.7.4"},
                     {"ETCD_PORT", "tcp://10.0.0.1:2379"}}};
  EXPECT_EQ(NotesOf(world).size(), 3U);
  EXPECT_EQ(world.MustParse().datacenter, "west");
  EXPECT_EQ(world.MustParse().slow_request_threshold, absl::Milliseconds(300));
}

TEST(EtcdSettingsTest, FlagsAreReadAsGoReadsThem) {
  const World world{{"-pre-vote", "--logger", "zap", "--name", "a", "--name=b", "--listen-metrics-urls=",
                     "--wal-dir", "", "--unsafe-no-fsync", "--unsafe-no-fsync=false"}};
  EXPECT_EQ(world.MustParse().name, "b");
  EXPECT_THAT(NotesOf(world), ElementsAre("info --logger", "info --pre-vote", "info --unsafe-no-fsync"));
  EXPECT_THAT(World{{"--logger"}}.Refusal(), HasSubstr("missing"));
  EXPECT_THAT((World{{"--cert-file", "--name=a"}}.Refusal()), HasSubstr("missing"));
  EXPECT_THAT(World{{"--max-wals=many"}}.Refusal(), HasSubstr("not a whole number"));
}

TEST(EtcdSettingsTest, ASwitchWithAnotherValueIsRefusedByName) {
  for (const std::string value : {"maybe", "true,", "x", "99999999999999999999"})
    EXPECT_THAT(World{{"--auto-tls=" + value}}.Refusal(), HasSubstr("--auto-tls: give true or false"))
        << value;
}

TEST(EtcdSettingsTest, OnlyTheValueThatWinsIsJudged) {
  EXPECT_THAT(NotesOf({{"--pre-vote=true"}, {{"ETCD_PRE_VOTE", "false"}}}), ElementsAre("info --pre-vote"));
}

TEST(EtcdSettingsTest, OneMessageListsAllRefusalsAndNoValue) {
  EXPECT_THAT((World{{"--discovery-token=secret", "--wal-dir=k"}}.Refusal()),
              AllOf(HasSubstr("--discovery-token: "), HasSubstr("--wal-dir: "), Not(HasSubstr("secret"))));
}

TEST(EtcdSettingsTest, FeatureGatesAreJudgedOneByOne) {
  EXPECT_EQ(NotesOf({{"--feature-gates=InitialCorruptCheck=true, PriorityRequest=false"}}).size(), 1U);
  EXPECT_THAT(World{{"--feature-gates=PriorityRequest=true"}}.Refusal(), HasSubstr("PriorityRequest"));
  EXPECT_THAT(World{{"--feature-gates=Other=false"}}.Refusal(), HasSubstr("no feature gate Other"));
  EXPECT_THAT(World{{"--feature-gates=LeaseCheckpoint"}}.Refusal(), HasSubstr("LeaseCheckpoint=true"));
}

TEST(EtcdSettingsTest, AFileMayHaveListsGroupsAndNanoseconds) {
  const World world = WithSettingsFile(R"(
log-outputs: [stdout]
cipher-suites: [
  ONE,
  TWO
]
watch-progress-notify-interval: 5000000000
grpc-keepalive-interval: 0
raft-read-timeout: 5000000000
enable-pprof: true
socket-options: {reuse-address: true}
peer-transport-security:
  key-file:
  allowed-cn: []
  auto-tls: false
)");
  EXPECT_TRUE(world.MustParse().log_to_stdout);
  EXPECT_EQ(world.MustParse().watch_progress_notify_interval, absl::Seconds(5));
  EXPECT_EQ(world.MustParse().grpc_keepalive_interval, absl::ZeroDuration());
  EXPECT_THAT(NotesOf(world), ElementsAre("warn enable-pprof in /c", "info raft-read-timeout in /c",
                                          "info socket-options.reuse-address in /c"));
  EXPECT_TRUE(WithSettingsFile("peer-transport-security: {auto-tls: true}")
                  .MustParse()
                  .security.peer_tls.is_self_signed());
  EXPECT_THAT(WithSettingsFile("client-transport-security: {cert: a}").Refusal(),
              HasSubstr("unknown setting"));
  EXPECT_THAT(WithSettingsFile("finish-upgrades-after: 24").Refusal(), HasSubstr("not a duration"));
}

TEST(EtcdSettingsTest, EtcdsWordsForServedSettingsWork) {
  const Options options = World{{"--log-level=fatal", "--log-format=console", "--log-outputs=default",
                                 "--experimental-watch-progress-notify-interval=5s"}}
                              .MustParse();
  EXPECT_EQ(options.log_level, LogLevel::kError);
  EXPECT_EQ(options.log_format, LogFormat::kText);
  EXPECT_EQ(options.watch_progress_notify_interval, absl::Seconds(5));
  EXPECT_THAT(World{{"--log-outputs=etcd.log"}}.Refusal(), HasSubstr("to no file"));
}

TEST(EtcdSettingsTest, OneMemberMayAdvertiseAllAddressesButNeedsInsecureListen) {
  World world{{"--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://0.0.0.0:2379",
               "--listen-peer-urls=http://0.0.0.0:2380", "--initial-cluster=default=http://0.0.0.0:2380"}};
  EXPECT_THAT(world.Refusal(), HasSubstr("CAIRN_INSECURE_LISTEN"));
  world.environment["CAIRN_INSECURE_LISTEN"] = "true";
  EXPECT_THAT(NotesOf(world), ElementsAre("warn --advertise-client-urls"));
  EXPECT_TRUE(CheckInitialCluster(world.MustParse()).ok());
  world.arguments.back() += ",other=http://10.0.0.2:2380";
  EXPECT_FALSE(CheckInitialCluster(world.MustParse()).ok());
  EXPECT_THAT(World{{"--listen-metrics-urls=http://0.0.0.0:2381"}}.Refusal(), HasSubstr("--insecure-listen"));
}

}  // namespace
}  // namespace cairn::server
