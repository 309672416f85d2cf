// Configurations in the client library: watches over failing members, reports, and the file that a service
// starts from.
#include "client/config_follower.h"

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <fstream>
#include <future>
#include <iterator>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "client/config_watcher.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/client/fake_member.h"

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

constexpr char kNamespace[] = "acme/test/shop";

std::vector<std::string> KeysOf(const ConfigUpdate& update) {
  std::vector<std::string> keys;
  for (const v1::ConfigItem& item : update.items) keys.push_back(item.key() + "=" + item.value());
  for (const std::string& key : update.removed) keys.push_back("-" + key);
  return keys;
}

std::map<std::string, std::string> ValuesOf(const Configuration& configuration) {
  std::map<std::string, std::string> values;
  for (const auto& [key, item] : configuration.items) values[key] = item.value();
  return values;
}

// Two members of one cluster.
class ConfigFollowerTest : public ::testing::Test {
 protected:
  ConfigFollowerTest() {
    second_.Share(first_);
    auto client = Client::Create({.endpoints = {first_.address(), second_.address()},
                                  .timeout = absl::Seconds(20),
                                  .starts_with_first_endpoint = true});
    EXPECT_TRUE(client.ok());
    client_ = *std::move(client);
    std::remove(file_.c_str());
  }
  ~ConfigFollowerTest() override { std::remove(file_.c_str()); }

  FakeConfig& store() { return first_.config(); }

  static v1::WatchConfigRequest OfShop() {
    v1::WatchConfigRequest request;
    request.set_namespace_(kNamespace);
    return request;
  }
  ConfigFollowerOptions Options(bool with_file = false) {
    ConfigFollowerOptions options = {.name_space = kNamespace, .snapshot_file = with_file ? file_ : ""};
    options.client.set_id("me");
    return options;
  }
  std::unique_ptr<ConfigFollower> Start(ConfigFollowerOptions options) {
    auto follower = ConfigFollower::Start(*client_, std::move(options));
    EXPECT_TRUE(follower.ok()) << follower.status();
    return *std::move(follower);
  }

  FakeMember first_, second_;
  std::unique_ptr<Client> client_;
  const std::string file_ = ::testing::TempDir() + "/config_follower_test." + std::to_string(getpid());
};

TEST_F(ConfigFollowerTest, AReleaseIsInTheFileBeforeItIsReported) {
  store().Publish({{"a", "1"}});
  const auto follower = Start(Options(/*with_file=*/true));
  for (uint64_t release = 2; release < 5; ++release) {
    store().Publish({{"a", std::to_string(release)}});
    while (follower->state()->release != release) std::this_thread::yield();
    ASSERT_TRUE(follower->WaitUntilReported(absl::Minutes(1)).ok());
    EXPECT_EQ(ReadConfigSnapshot(file_, kNamespace).value().release, release);
  }
}

// --- Watches ---

TEST_F(ConfigFollowerTest, AWatchBeginsWithAllItemsHoweverManyPartsTheyHave) {
  store().set_part_size(2);
  store().Publish({{"a", "1"}, {"b", "1"}, {"c", "1"}, {"d", "1"}, {"e", "1"}});
  ConfigWatcher watcher(*client_, OfShop());
  const auto update = watcher.Next();
  ASSERT_TRUE(update.ok()) << update.status();
  EXPECT_TRUE(update->full_state);
  EXPECT_FALSE(update->reset);
  EXPECT_THAT(KeysOf(*update), ElementsAre("a=1", "b=1", "c=1", "d=1", "e=1"));
  EXPECT_EQ(update->version, "acme/test/shop@1");
  EXPECT_EQ(update->release, 1);
  EXPECT_EQ(watcher.silence(), absl::ZeroDuration());
}

TEST_F(ConfigFollowerTest, AWatchThenTellsWhatChanges) {
  store().Publish({{"a", "1"}, {"b", "1"}});
  ConfigWatcher watcher(*client_, OfShop());
  EXPECT_TRUE(watcher.Next()->full_state);
  store().Publish({{"a", "2"}});
  const auto update = watcher.Next();
  EXPECT_FALSE(update->full_state);
  EXPECT_THAT(KeysOf(*update), ElementsAre("a=2", "-b"));
  store().SendProgress();
  const auto progress = watcher.Next();
  EXPECT_TRUE(progress->progress());
  EXPECT_EQ(progress->revision, 103);
}

TEST_F(ConfigFollowerTest, ABrokenWatchGoesOnFromWhatItDelivered) {
  store().Publish({{"a", "1"}, {"b", "1"}});
  ConfigWatcher watcher(*client_, OfShop());
  EXPECT_TRUE(watcher.Next().ok());
  first_.Kill();
  store().Publish({{"a", "1"}, {"b", "2"}});
  const auto update = watcher.Next();
  EXPECT_FALSE(update->full_state);
  EXPECT_THAT(KeysOf(*update), ElementsAre("b=2"));
  ASSERT_TRUE(store().Await([](const FakeConfig& config) { return config.watches().size() == 2; }));
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return config.watches()[1].after_version() == "acme/test/shop@1" &&
           config.watches()[1].after_revision() == 101;
  }));
}

TEST_F(ConfigFollowerTest, WhenItsReleaseIsNoLongerKeptAllComesAgain) {
  store().Publish({{"a", "1"}, {"b", "1"}});
  ConfigWatcher watcher(*client_, OfShop());
  EXPECT_TRUE(watcher.Next().ok());
  store().FailWith([](const std::string&) { return WireStatus(ClientError::kNoLeader); });
  store().CutWatches();
  store().Publish({{"c", "1"}});
  store().ForgetOlder();
  store().FailWith(nullptr);
  const auto update = watcher.Next();
  EXPECT_TRUE(update->full_state);
  EXPECT_TRUE(update->reset);
  EXPECT_THAT(KeysOf(*update), ElementsAre("c=1"));
}

TEST_F(ConfigFollowerTest, AChangeThatBreaksHalfWayIsDeliveredOnceAndWhole) {
  store().Publish({});
  ConfigWatcher watcher(*client_, OfShop());
  EXPECT_TRUE(watcher.Next().ok());
  store().set_part_size(1);
  store().BreakAfter(3);  // the first response has come
  store().Publish({{"a", "1"}, {"b", "1"}, {"c", "1"}});
  EXPECT_THAT(KeysOf(*watcher.Next()), ElementsAre("a=1", "b=1", "c=1"));
}

TEST_F(ConfigFollowerTest, ACancelledWatchEnds) {
  ConfigWatcher watcher(*client_, OfShop());
  EXPECT_TRUE(watcher.Next().ok());
  watcher.Cancel();
  EXPECT_EQ(watcher.Next().status().code(), absl::StatusCode::kCancelled);
}

// --- Following ---

TEST_F(ConfigFollowerTest, EachConfigurationIsPutToTheServiceAndItsAnswerReported) {
  store().Publish({{"port", "80"}});
  std::atomic<int> applied = 0;
  ConfigFollowerOptions options = Options();
  options.apply = [&](const Configuration& next) {
    ++applied;
    return *next.Find("port") == "bad" ? absl::InvalidArgumentError("no port") : absl::OkStatus();
  };
  const auto follower = Start(std::move(options));
  ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
  EXPECT_THAT(ValuesOf(*follower->state()), ElementsAre(Pair("port", "80")));
  EXPECT_EQ(follower->state()->source, Configuration::Source::kCluster);
  EXPECT_EQ(follower->age(), absl::ZeroDuration());
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return config.reports().size() == 1 && config.reports()[0].version() == "acme/test/shop@1" &&
           config.reports()[0].client_id() == "me" && !config.reports()[0].rejected();
  }));

  store().Publish({{"port", "bad"}});
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return config.reports().size() == 2 && config.reports()[1].version() == "acme/test/shop@2" &&
           config.reports()[1].rejected() && config.reports()[1].reason() == "no port";
  }));
  EXPECT_EQ(follower->state()->version, "acme/test/shop@1") << "what was refused is not kept";

  store().Publish({{"port", "81"}});
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return config.reports().size() == 3 && !config.reports()[2].rejected();
  }));
  EXPECT_EQ(*follower->state()->Find("port"), "81");
  EXPECT_EQ(follower->state()->Find("host"), nullptr);
  EXPECT_EQ(applied, 3);
}

TEST_F(ConfigFollowerTest, WhatCouldNotBeUsedForNowIsPutToTheServiceAgain) {
  store().Publish({{"port", "80"}});
  ConfigFollowerOptions options = Options();
  options.retry = absl::Milliseconds(1);
  options.apply = [tries = 0](const Configuration&) mutable {
    return ++tries < 3 ? absl::UnavailableError("disk full") : absl::OkStatus();
  };
  const auto follower = Start(std::move(options));
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return !config.reports().empty() && !config.reports().back().rejected();
  }));
  EXPECT_EQ(*follower->state()->Find("port"), "80");
}

TEST_F(ConfigFollowerTest, IfNothingWasEverTakenItIsNotReady) {
  store().Publish({{"port", "bad"}});
  ConfigFollowerOptions options = Options();
  options.apply = [](const Configuration&) { return absl::InvalidArgumentError("no port"); };
  const auto follower = Start(std::move(options));
  const absl::Status status = follower->WaitUntilReady(absl::Seconds(20));
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()), HasSubstr("no port"));
}

TEST_F(ConfigFollowerTest, AReportIsSentUntilItIsCounted) {
  store().PassOverReports(2);
  const auto follower = Start(Options());
  EXPECT_TRUE(store().Await([](const FakeConfig& config) { return config.reports().size() == 3; }));
}

TEST_F(ConfigFollowerTest, WhoEndsCanWaitUntilTheLastAnswerIsCounted) {
  store().PassOverReports(2);
  const auto follower = Start(Options());
  ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
  EXPECT_TRUE(follower->WaitUntilReported(absl::Seconds(20)).ok());
  EXPECT_TRUE(store().Await([](const FakeConfig& config) { return config.reports().size() == 3; }));
  store().PassOverReports(1'000);
  store().Publish({{"port", "81"}});
  ASSERT_TRUE(store().Await([](const FakeConfig& config) { return config.reports().size() > 3; }));
  EXPECT_EQ(follower->WaitUntilReported(absl::Milliseconds(1)).code(), absl::StatusCode::kUnavailable);
}

// Another member knows the watch only, not what was said of it.
TEST_F(ConfigFollowerTest, AfterAChangeOfMemberTheLastReportIsSentAgain) {
  const auto follower = Start(Options());
  ASSERT_TRUE(store().Await([](const FakeConfig& config) { return config.reports().size() == 1; }));
  // Else its answer may be lost with the member, and it is sent once more for that.
  ASSERT_TRUE(follower->WaitUntilReported(absl::Seconds(20)).ok());
  first_.Kill();
  EXPECT_TRUE(store().Await([](const FakeConfig& config) {
    return config.reports().size() >= 2 && config.reports()[1].version() == config.reports()[0].version();
  }));
}

TEST_F(ConfigFollowerTest, WithoutAnIdNothingIsReported) {
  ConfigFollowerOptions options = Options();
  options.client.clear_id();
  std::atomic<int> applied = 0;
  options.apply = [&](const Configuration&) {
    ++applied;
    return absl::OkStatus();
  };
  {
    const auto follower = Start(std::move(options));
    ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
    EXPECT_TRUE(follower->report_status().ok());
  }
  EXPECT_EQ(applied, 1);
  EXPECT_TRUE(store().Await([](const FakeConfig& config) { return config.reports().empty(); }));
}

TEST_F(ConfigFollowerTest, ARefusedWatchIsSaid) {
  store().FailWith([](const std::string& method) {
    return method == "Watch" ? grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "no such name")
                             : grpc::Status::OK;
  });
  const auto follower = Start(Options());
  EXPECT_EQ(follower->WaitUntilReady(absl::Seconds(20)).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(follower->watch_status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(ConfigFollower::Start(*client_, {}).status().code(), absl::StatusCode::kInvalidArgument);
}

// --- The file ---

TEST_F(ConfigFollowerTest, AServiceStartsFromTheFileWhileTheClusterIsDown) {
  store().Publish({{"port", "80"}});
  {
    const auto follower = Start(Options(/*with_file=*/true));
    ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
  }  // writes the file at the latest
  first_.Kill();
  second_.Kill();
  int applied = 0;
  ConfigFollowerOptions options = Options(/*with_file=*/true);
  options.apply = [&](const Configuration&) {
    ++applied;
    return absl::OkStatus();
  };
  {
    const auto follower = Start(std::move(options));
    EXPECT_TRUE(follower->WaitUntilReady(absl::ZeroDuration()).ok());
    EXPECT_EQ(follower->state()->source, Configuration::Source::kSnapshot);
    EXPECT_EQ(follower->state()->release, 1);
    EXPECT_THAT(ValuesOf(*follower->state()), ElementsAre(Pair("port", "80")));
    EXPECT_LT(follower->age(), absl::Minutes(10));
    EXPECT_TRUE(follower->snapshot_status().ok());
  }
  EXPECT_EQ(applied, 0) << "it was taken in an earlier life";
  EXPECT_TRUE(ReadConfigSnapshot(file_, kNamespace).ok()) << "and is kept";
}

TEST_F(ConfigFollowerTest, WhatWasRefusedIsNotInTheFile) {
  store().Publish({{"port", "80"}});
  ConfigFollowerOptions options = Options(/*with_file=*/true);
  options.apply = [](const Configuration& next) {
    return next.release == 2 ? absl::InvalidArgumentError("no") : absl::OkStatus();
  };
  {
    const auto follower = Start(std::move(options));
    ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
    store().Publish({{"port", "bad"}});
    EXPECT_TRUE(store().Await([](const FakeConfig& config) {
      return !config.reports().empty() && config.reports().back().rejected();
    }));
  }
  EXPECT_EQ(ReadConfigSnapshot(file_, kNamespace)->release, 1);
}

TEST_F(ConfigFollowerTest, WhatIsTakenWhileItStopsIsInTheFile) {
  store().Publish({{"port", "80"}});
  std::promise<void> at_work;
  ConfigFollowerOptions options = Options(/*with_file=*/true);
  options.apply = [&](const Configuration& next) {
    if (next.release == 1) return absl::OkStatus();
    at_work.set_value();
    EXPECT_TRUE(store().Await([](const FakeConfig& config) { return config.cancelled_watches() == 1; }));
    return absl::OkStatus();
  };
  {
    const auto follower = Start(std::move(options));
    ASSERT_TRUE(follower->WaitUntilReady(absl::Seconds(20)).ok());
    store().Publish({{"port", "81"}});
    at_work.get_future().wait();
  }
  EXPECT_EQ(ReadConfigSnapshot(file_, kNamespace)->release, 2);
}

TEST_F(ConfigFollowerTest, WithoutAFileAndAClusterNothingIsKnown) {
  first_.Kill();
  second_.Kill();
  const auto follower = Start(Options(/*with_file=*/true));
  EXPECT_EQ(follower->WaitUntilReady(absl::Milliseconds(1)).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(follower->age(), absl::InfiniteDuration());
  EXPECT_TRUE(follower->snapshot_status().ok()) << "that there is none is no error";
}

TEST_F(ConfigFollowerTest, AFileOfAnotherNamespaceIsNotUsed) {
  ASSERT_TRUE(WriteConfigSnapshot(file_, {.name_space = "acme/test/other", .known_at = absl::Now()}).ok());
  first_.Kill();
  second_.Kill();
  const auto follower = Start(Options(/*with_file=*/true));
  EXPECT_EQ(follower->snapshot_status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(follower->state()->source, Configuration::Source::kNone);
}

TEST_F(ConfigFollowerTest, ASnapshotComesBackAsItWasAndDamageIsFound) {
  v1::ConfigItem item;
  item.set_key("port");
  item.set_value("80");
  item.set_format(v1::CONFIG_FORMAT_JSON);
  const ConfigSnapshot written = {.name_space = kNamespace,
                                  .version = "acme/test/shop@7",
                                  .release = 7,
                                  .revision = 42,
                                  .items = {{"port", item}},
                                  .known_at = absl::FromUnixMillis(1'700'000'000'000)};
  ASSERT_TRUE(WriteConfigSnapshot(file_, written).ok());
  const auto read = ReadConfigSnapshot(file_, kNamespace);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->version, written.version);
  EXPECT_EQ(read->release, 7);
  EXPECT_EQ(read->revision, 42);
  EXPECT_EQ(read->known_at, written.known_at);
  ASSERT_EQ(read->items.size(), 1);
  EXPECT_EQ(read->items.at("port").SerializeAsString(), item.SerializeAsString());

  std::ifstream in(file_, std::ios::binary);
  const std::string good((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  for (size_t length = 0; length < good.size(); ++length) {
    std::ofstream(file_, std::ios::binary | std::ios::trunc) << good.substr(0, length);
    EXPECT_EQ(ReadConfigSnapshot(file_, kNamespace).status().code(), absl::StatusCode::kDataLoss) << length;
  }
}

}  // namespace
}  // namespace cairn::client
