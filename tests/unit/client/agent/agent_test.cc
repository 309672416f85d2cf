// The agent as a whole, against a registry in memory.
#include "client/agent/agent.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/post.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/client/fake_member.h"

namespace cairn::agent {
namespace {

using client::FakeRegistry;
using ::testing::HasSubstr;

class AgentTest : public ::testing::Test {
 protected:
  AgentTest()
      : directory_(std::filesystem::temp_directory_path() / absl::StrCat("cairn-agent-test-", getpid())),
        work_(boost::asio::make_work_guard(io_)),
        thread_([this] { io_.run(); }) {
    std::filesystem::create_directories(directory_);
    client_ = *client::Client::Create({.endpoints = {member_.address()}, .timeout = absl::Seconds(20)});
  }
  ~AgentTest() override {
    OnLoop([this] { agent_.reset(); });
    work_.reset();
    thread_.join();
    std::filesystem::remove_all(directory_);
  }

  // Does it where the agent lives.
  void OnLoop(const std::function<void()>& action) {
    std::promise<void> done;
    boost::asio::post(io_, [&] {
      action();
      done.set_value();
    });
    done.get_future().wait();
  }
  AgentConfig Parse(const std::string& yaml) {
    const absl::StatusOr<AgentConfig> config =
        ParseAgentConfig(absl::StrCat("listen: none\n", yaml), "agent.yaml");
    EXPECT_TRUE(config.ok()) << config.status();
    return config.value_or(AgentConfig{});
  }
  void Start(const std::string& yaml) { Start(Parse(yaml)); }
  void Start(const AgentConfig& config) {
    OnLoop([&] {
      auto agent = Agent::Start(io_, *client_, log_, config);
      ASSERT_TRUE(agent.ok()) << agent.status();
      agent_ = *std::move(agent);
    });
  }
  absl::Status Apply(const std::string& yaml) {
    absl::Status status;
    OnLoop([&] { status = agent_->Apply(Parse(yaml)); });
    return status;
  }
  void Stop() {
    std::promise<void> done;
    boost::asio::post(io_, [&] { agent_->Stop([&] { done.set_value(); }); });
    done.get_future().wait();
  }
  bool AwaitState(const std::string& service, v1::InstanceState state) {
    return store().Await([&](const FakeRegistry& registry) {
      const v1::Instance* instance = registry.Find(service, "a");
      return instance != nullptr && instance->state() == state;
    });
  }
  bool AwaitGone(const std::string& service) {
    return store().Await(
        [&](const FakeRegistry& registry) { return registry.Find(service, "a") == nullptr; });
  }
  std::string log() {
    std::string text;
    OnLoop([&] { text = log_text_.str(); });
    return text;
  }
  FakeRegistry& store() { return member_.registry(); }
  // A check that goes by whether the file is there.
  std::string FileCheck(const std::string& file) {
    return absl::StrCat("checks: [{name: file, command: [test, -e, ", (directory_ / file).string(),
                        "], interval: 200ms}]");
  }
  void Make(const std::string& file) { std::ofstream(directory_ / file) << "x"; }
  void Remove(const std::string& file) { std::filesystem::remove(directory_ / file); }

  client::FakeMember member_;
  std::filesystem::path directory_;
  std::unique_ptr<client::Client> client_;
  std::ostringstream log_text_;
  AgentLog log_{log_text_};
  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  std::unique_ptr<Agent> agent_;
  std::thread thread_;
};

TEST_F(AgentTest, RegistersItsServicesAndSendsTheirHeartbeatsTogether) {
  // The first message may hold only one of them: it is refused, and the next one registers both. So their
  // heartbeats are due together.
  std::promise<void> started;
  store().FailWith([&, is_first = true](const std::string&) mutable {
    if (!std::exchange(is_first, false)) return grpc::Status::OK;
    started.get_future().wait();
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "no more for now");
  });
  Start("services: [{service: one, id: a, address: h, ttl: 2s}, {service: two, id: a, address: h, ttl: 2s}]");
  started.set_value();
  EXPECT_TRUE(AwaitState("one", v1::INSTANCE_STATE_PASSING));
  EXPECT_TRUE(store().Await([](const FakeRegistry& registry) {
    return !registry.heartbeats().empty() && registry.heartbeats().back().heartbeats_size() == 2;
  }));
}

TEST_F(AgentTest, AServiceIsAsItsChecksSay) {
  // The test's command ends with 1 when there is no file: a warning.
  Make("well");
  Start(absl::StrCat("services: [{service: s, id: a, address: h, ", FileCheck("well"), "}]"));
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING));
  Remove("well");
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_WARNING));
  EXPECT_TRUE(store().Await([](const FakeRegistry& registry) {
    return registry.Find("s", "a")->note() == "check file: ended with 1";
  }));
  Make("well");
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING));
}

TEST_F(AgentTest, UntilItsChecksDecideAServiceStaysHealthyOrIsStarting) {
  for (const auto& [service, state] :
       {std::pair("well", v1::INSTANCE_STATE_WARNING), std::pair("ill", v1::INSTANCE_STATE_CRITICAL)}) {
    v1::Instance instance;
    instance.set_service(service);
    instance.set_id("a");
    instance.set_state(state);
    store().Put(instance);
  }
  // Without an answer nothing is registered yet.
  store().FailWith([questions = 0](const std::string& method) mutable {
    const bool refuse = method == "Discover" && questions++ == 0;
    return refuse ? grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "no more for now") : grpc::Status::OK;
  });
  std::string services;
  for (const char* service : {"ill", "new", "well"}) {
    absl::StrAppend(&services, "- {service: ", service, ", id: a, address: h, checks: [",
                    "{command: ['true'], interval: 1h, passing-after: 2}]}\n");
  }
  Start(absl::StrCat("services:\n", services));
  EXPECT_TRUE(AwaitState("ill", v1::INSTANCE_STATE_STARTING));
  EXPECT_TRUE(AwaitState("new", v1::INSTANCE_STATE_STARTING));
  EXPECT_TRUE(store().Await([](const FakeRegistry& registry) {
    return registry.Find("well", "a")->address() == "h";  // its registration
  }));
  EXPECT_TRUE(AwaitState("well", v1::INSTANCE_STATE_WARNING));
  for (const v1::RegisterRequest& request : store().registrations()) {
    for (const v1::Instance& instance : request.instances()) {
      const bool is_well = instance.service() == "well";
      EXPECT_EQ(instance.state(), is_well ? v1::INSTANCE_STATE_WARNING : v1::INSTANCE_STATE_STARTING);
    }
  }
}

TEST_F(AgentTest, AChangeOfChecksLeavesTheStateUntilTheNewOnesDecide) {
  Start("services: [{service: s, id: a, address: h, checks: [{command: ['true'], interval: 1h}]}]");
  ASSERT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING));
  EXPECT_TRUE(Apply("services: [{service: s, id: a, address: h, version: v2, checks: ["
                    "{name: slow, command: ['true'], interval: 1h, passing-after: 2}]}]")
                  .ok());
  EXPECT_TRUE(
      store().Await([](const FakeRegistry& registry) { return registry.Find("s", "a")->version() == "v2"; }));
  EXPECT_EQ(store().registrations().back().instances(0).state(), v1::INSTANCE_STATE_PASSING);
  EXPECT_TRUE(Apply("services: [{service: s, id: a, address: h, version: v3, checks: ["
                    "{name: bad, command: ['false'], interval: 1h, failing-after: 1}]}]")
                  .ok());
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_WARNING));
}

TEST_F(AgentTest, TheWorstCheckCounts) {
  Start(
      "services: [{service: s, id: a, address: h, checks: ["
      "{name: good, command: ['true'], interval: 10s}, "
      "{name: bad, command: [sh, -c, 'echo broken; exit 2'], interval: 10s, failing-after: 1}]}]");
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_CRITICAL));
  EXPECT_TRUE(store().Await([](const FakeRegistry& registry) {
    return registry.Find("s", "a")->note() == "check bad: ended with 2: broken";
  }));
}

TEST_F(AgentTest, AReloadTouchesOnlyWhatHasChanged) {
  Start(
      "services: [{service: same, id: a, address: h}, {service: old, id: a, address: h}, "
      "{service: moved, id: a, address: h}]");
  ASSERT_TRUE(AwaitState("moved", v1::INSTANCE_STATE_PASSING));
  int64_t same = 0;
  ASSERT_TRUE(store().Await([&](const FakeRegistry& registry) {
    if (registry.Find("same", "a") != nullptr) same = registry.Find("same", "a")->generation();
    return same != 0;
  }));
  EXPECT_TRUE(
      Apply("services: [{service: same, id: a, address: h}, {service: moved, id: a, address: elsewhere}, "
            "{service: new, id: a, address: h}]")
          .ok());
  EXPECT_TRUE(AwaitGone("old"));
  EXPECT_TRUE(AwaitState("new", v1::INSTANCE_STATE_PASSING));
  EXPECT_TRUE(store().Await(
      [](const FakeRegistry& registry) { return registry.Find("moved", "a")->address() == "elsewhere"; }));
  EXPECT_TRUE(store().Await(
      [&](const FakeRegistry& registry) { return registry.Find("same", "a")->generation() == same; }));
}

TEST_F(AgentTest, AChangeOfTagsLeavesTheStateOfTheChecks) {
  Start("services: [{service: s, id: a, address: h, checks: [{command: ['true'], interval: 10s}]}]");
  ASSERT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING));
  EXPECT_TRUE(Apply("services: [{service: s, id: a, address: h, tags: [blue], "
                    "checks: [{command: ['true'], interval: 10s}]}]")
                  .ok());
  EXPECT_TRUE(
      store().Await([](const FakeRegistry& registry) { return registry.Find("s", "a")->tags_size() == 1; }));
  EXPECT_EQ(store().registrations().back().instances(0).state(), v1::INSTANCE_STATE_PASSING);
}

TEST_F(AgentTest, WhatNeedsANewStartIsRefusedAndChangesNothing) {
  Start("services: [{service: s, id: a, address: h}]");
  ASSERT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING));
  const absl::Status status = Apply("snapshot-dir: /elsewhere\n");
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr("snapshot-dir"));
  EXPECT_TRUE(AwaitState("s", v1::INSTANCE_STATE_PASSING)) << "still there";
}

TEST_F(AgentTest, AtTheEndEachServiceGetsWhatItsFileSays) {
  Start(
      "services: [{service: gone, id: a, address: h}, {service: drained, id: a, address: h, on-stop: drain}, "
      "{service: kept, id: a, address: h, on-stop: keep}]");
  for (const char* service : {"gone", "drained", "kept"}) {
    ASSERT_TRUE(AwaitState(service, v1::INSTANCE_STATE_PASSING));
  }
  Stop();
  EXPECT_TRUE(AwaitGone("gone"));
  EXPECT_TRUE(AwaitState("drained", v1::INSTANCE_STATE_DRAINING));
  EXPECT_TRUE(AwaitState("kept", v1::INSTANCE_STATE_PASSING));
}

// Whoever stops it waits, and kills it in the end.
TEST_F(AgentTest, AtTheEndItWaitsOnlyOnceForARegistryThatDoesNotAnswer) {
  Start(
      "services: [{service: gone, id: a, address: h}, {service: one, id: a, address: h, on-stop: drain}, "
      "{service: two, id: a, address: h, on-stop: drain}]");
  for (const char* service : {"gone", "one", "two"}) {
    ASSERT_TRUE(AwaitState(service, v1::INSTANCE_STATE_PASSING));
  }
  int asked = 0;
  store().FailWith([&](const std::string& method) {
    if (method == "Drain" || method == "Deregister") ++asked;
    return grpc::Status(grpc::StatusCode::DEADLINE_EXCEEDED, "no answer in time");
  });
  Stop();
  store().FailWith(nullptr);
  EXPECT_EQ(asked, 1);
  EXPECT_THAT(log(), HasSubstr("not deregistered"));
}

TEST_F(AgentTest, AtTheEndADrainThatFailsAtOnceKeepsNoOtherServiceRegistered) {
  Start(
      "services: [{service: first, id: a, address: h, on-stop: drain}, {service: gone, id: a, address: h}]");
  for (const char* service : {"first", "gone"}) {
    ASSERT_TRUE(AwaitState(service, v1::INSTANCE_STATE_PASSING));
  }
  store().FailWith([](const std::string& method) {
    return method == "Drain" ? client::WireStatus(ClientError::kLeaderChanged) : grpc::Status::OK;
  });
  Stop();
  store().FailWith(nullptr);
  EXPECT_TRUE(AwaitGone("gone"));
}

TEST_F(AgentTest, OneThatIsRefusedIsSaidAndTheOthersAreKept) {
  AgentConfig config =
      Parse("services: [{service: bad, id: a, address: h}, {service: good, id: a, address: h}]");
  config.services[0].instance.set_id("-a");  // as if the registry took less than the agent knows of
  Start(config);
  EXPECT_TRUE(AwaitState("good", v1::INSTANCE_STATE_PASSING));
  // Word of it is on its way to the loop at the latest when the good one is registered.
  Stop();
  EXPECT_THAT(log(), HasSubstr("must begin with a letter or digit"));
}

TEST_F(AgentTest, WhatIsWatchedIsKnownAfterARestartWithoutTheCluster) {
  v1::Instance instance;
  instance.set_service("db");
  instance.set_id("a");
  instance.set_address("10.0.0.9");
  store().Put(instance);
  const std::string yaml =
      absl::StrCat("snapshot-dir: ", (directory_ / "snapshots").string(), "\nwatch: [db]\n");
  Start(yaml);
  const std::filesystem::path file = directory_ / "snapshots" / "default,db.snapshot";
  // A watch has to have been answered; then the end of the agent writes what it has not written yet.
  ASSERT_TRUE(store().Await([](const FakeRegistry& registry) { return !registry.watches().empty(); }));
  while (!std::filesystem::exists(file)) std::this_thread::yield();
  OnLoop([this] { agent_.reset(); });
  ASSERT_TRUE(std::filesystem::exists(file));
  member_.Kill();
  Start(yaml);
  EXPECT_THAT(log(), HasSubstr("watched service=db known_from=snapshot instances=1"));
}

TEST_F(AgentTest, AFileIsKnownToBeInPlaceAfterARestartWithoutTheCluster) {
  Make("template");
  const AgentConfig config =
      Parse(absl::StrCat("files: [{config: acme/test/shop, template: ", (directory_ / "template").string(),
                         ", target: ", (directory_ / "file").string(), ", debounce: 1ms}]"));
  member_.config().Publish({{"port", "80"}});
  auto files = std::make_unique<RenderedFiles>(*client_, log_, directory_.string());
  files->Set(config.files);
  // The end writes what is known then.
  ASSERT_TRUE(member_.config().Await([](const client::FakeConfig& fake) { return !fake.reports().empty(); }));
  files.reset();
  member_.Kill();
  files = std::make_unique<RenderedFiles>(*client_, log_, directory_.string());
  files->Set(config.files);
  const client::Json report = files->Report()[0];
  EXPECT_EQ(report["release"], 1);
  EXPECT_EQ(report["in_place"], true);
}

}  // namespace
}  // namespace cairn::agent
