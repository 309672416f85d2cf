// The registry's part of the client library: calls, watches and registrations over failing members.
#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/registration_keeper.h"
#include "client/registry_client.h"
#include "client/registry_watcher.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/client/fake_member.h"

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

v1::Instance Instance(const std::string& id, uint32_t ttl_s = 0) {
  v1::Instance instance;
  instance.set_service("compute");
  instance.set_id(id);
  instance.set_address("10.0.0.1");
  instance.set_ttl_s(ttl_s);
  return instance;
}

v1::WatchRequest OfCompute() {
  v1::WatchRequest request;
  request.set_service("compute");
  return request;
}

std::vector<std::string> IdsOf(const ServiceUpdate& update) {
  std::vector<std::string> ids;
  for (const v1::InstanceChange& change : update.changes) {
    ids.push_back((change.removed() ? "-" : "") + change.instance().id());
  }
  return ids;
}

// Two members of one registry.
class RegistryTest : public ::testing::Test {
 protected:
  RegistryTest() {
    second_.Share(first_);
    auto client = Client::Create({.endpoints = {first_.address(), second_.address()},
                                  .timeout = absl::Seconds(20),
                                  .starts_with_first_endpoint = true});
    EXPECT_TRUE(client.ok());
    client_ = *std::move(client);
    registry_ = std::make_unique<RegistryClient>(*client_);
  }
  FakeRegistry& store() { return first_.registry(); }

  FakeMember first_, second_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<RegistryClient> registry_;
};

// --- Calls ---

TEST_F(RegistryTest, WhatIsRegisteredIsDiscovered) {
  const auto result = registry_->Register(Instance("a", 30));
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->ttl_s(), 30);
  v1::DiscoverRequest request;
  request.set_service("compute");
  const auto found = registry_->Discover(request);
  ASSERT_TRUE(found.ok());
  ASSERT_EQ(found->instances_size(), 1);
  EXPECT_EQ(found->instances(0).id(), "a");
}

TEST_F(RegistryTest, ARefusedInstanceIsAnErrorOfItsOwn) {
  EXPECT_EQ(registry_->Register(Instance("-")).status().code(), absl::StatusCode::kInvalidArgument);
  v1::RegisterRequest both;
  *both.add_instances() = Instance("-");
  *both.add_instances() = Instance("b");
  const auto response = registry_->Register(both);
  ASSERT_TRUE(response.ok());
  EXPECT_FALSE(StatusOf(response->results(0)).ok());
  EXPECT_TRUE(StatusOf(response->results(1)).ok());
}

TEST_F(RegistryTest, RegistrationsMoveOnFromADeadMember) {
  first_.Kill();
  EXPECT_TRUE(registry_->Register(Instance("a")).ok());
}

TEST_F(RegistryTest, OnlyWhatMayBeDoneTwiceIsSentAgainAfterAnUnknownOutcome) {
  int calls = 0;
  store().FailWith([&](const std::string&) {
    return ++calls == 1 ? WireStatus(ClientError::kTimeout) : grpc::Status::OK;
  });
  EXPECT_TRUE(registry_->Register(Instance("a")).ok());
  EXPECT_EQ(calls, 2);
  calls = 0;
  v1::DrainRequest drain;
  drain.mutable_instance()->set_service("compute");
  drain.mutable_instance()->set_id("a");
  EXPECT_TRUE(OutcomeUnknown(registry_->Drain(drain).status()));
  EXPECT_EQ(calls, 1);
  calls = 0;
  v1::DeregisterRequest removal;
  *removal.add_instances() = drain.instance();
  EXPECT_TRUE(OutcomeUnknown(registry_->Deregister(removal).status()));
  EXPECT_EQ(calls, 1);
  calls = 0;
  removal.mutable_instances(0)->set_generation(1);
  EXPECT_TRUE(registry_->Deregister(removal).ok());
  EXPECT_EQ(calls, 2);
}

TEST_F(RegistryTest, AWriteStaysInDoubtWhateverBecameOfItsLaterAttempts) {
  int calls = 0;
  store().FailWith([&](const std::string&) {
    return WireStatus(++calls % 2 == 1 ? ClientError::kTimeout : ClientError::kNoSpace);
  });
  EXPECT_TRUE(OutcomeUnknown(registry_->Register(Instance("a")).status()));
  EXPECT_TRUE(OutcomeUnknown(registry_->Heartbeat({}).status()));
  EXPECT_FALSE(OutcomeUnknown(registry_->Discover({}).status()));
  EXPECT_EQ(calls, 6);
}

TEST(TargetTest, IsAddressAndPort) {
  v1::Instance instance = Instance("a");
  EXPECT_EQ(*TargetOf(instance), "10.0.0.1");
  instance.add_ports()->set_number(80);
  instance.add_ports()->set_number(90);
  instance.mutable_ports(1)->set_name("admin");
  EXPECT_EQ(*TargetOf(instance), "10.0.0.1:80");
  EXPECT_EQ(*TargetOf(instance, "admin"), "10.0.0.1:90");
  EXPECT_EQ(TargetOf(instance, "grpc").status().code(), absl::StatusCode::kNotFound);
  instance.set_address("::1");
  EXPECT_EQ(*TargetOf(instance), "[::1]:80");
}

// --- Watches ---

TEST_F(RegistryTest, AWatchBeginsWithTheFullStateHoweverManyPartsItHas) {
  store().set_part_size(2);
  for (const char* id : {"a", "b", "c", "d", "e"}) store().Put(Instance(id));
  RegistryWatcher watcher(*client_, OfCompute());
  const auto state = watcher.Next();
  ASSERT_TRUE(state.ok()) << state.status();
  EXPECT_TRUE(state->full_state);
  EXPECT_FALSE(state->reset);
  EXPECT_THAT(IdsOf(*state), ::testing::ElementsAre("a", "b", "c", "d", "e"));
  EXPECT_EQ(watcher.revision(), 105);
  EXPECT_EQ(watcher.silence(), absl::ZeroDuration());
}

TEST_F(RegistryTest, AWatchThenTellsEachChange) {
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_TRUE(watcher.Next()->full_state);
  store().Put(Instance("a"));
  EXPECT_THAT(IdsOf(*watcher.Next()), ::testing::ElementsAre("a"));
  store().Lose("compute", "a");
  EXPECT_THAT(IdsOf(*watcher.Next()), ::testing::ElementsAre("-a"));
  store().SendProgress();
  const auto progress = watcher.Next();
  EXPECT_TRUE(progress->changes.empty());
  EXPECT_EQ(progress->revision, 103);
}

TEST_F(RegistryTest, ABrokenWatchGoesOnAfterItsLastRevision) {
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_TRUE(watcher.Next().ok());
  first_.Kill();
  store().Put(Instance("a"));
  const auto next = watcher.Next();
  EXPECT_FALSE(next->full_state);
  EXPECT_THAT(IdsOf(*next), ::testing::ElementsAre("a"));
}

TEST_F(RegistryTest, AWatchThatBreaksOverCompactedHistoryGetsANewFullState) {
  store().Put(Instance("a"));
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_TRUE(watcher.Next().ok());
  store().FailWith([](const std::string&) { return WireStatus(ClientError::kNoLeader); });
  store().CutWatches();
  store().Lose("compute", "a");
  store().Put(Instance("b"));
  store().Compact();
  store().FailWith(nullptr);
  const auto state = watcher.Next();
  EXPECT_TRUE(state->full_state);
  EXPECT_TRUE(state->reset);
  EXPECT_THAT(IdsOf(*state), ::testing::ElementsAre("b"));
}

TEST_F(RegistryTest, AFullStateThatBreaksHalfWayIsNotDelivered) {
  store().set_part_size(1);
  for (const char* id : {"a", "b", "c"}) store().Put(Instance(id));
  store().BreakAfter(2);
  RegistryWatcher watcher(*client_, OfCompute());
  const auto state = watcher.Next();
  EXPECT_TRUE(state->full_state);
  EXPECT_THAT(IdsOf(*state), ::testing::ElementsAre("a", "b", "c"));
}

// The parts that came are of another time than what is known: going on from there would mix the two.
TEST_F(RegistryTest, AResetThatBreaksHalfWayBeginsAnewFromNothing) {
  store().set_part_size(1);
  store().Put(Instance("a"));
  v1::WatchRequest request = OfCompute();
  request.set_after_revision(7);
  store().Put(Instance("b"));
  store().Compact();
  store().BreakAfter(1);
  RegistryWatcher watcher(*client_, request);
  EXPECT_THAT(IdsOf(*watcher.Next()), ::testing::ElementsAre("a", "b"));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    return fake.watches().size() == 2 && fake.watches()[0].after_revision() == 7 &&
           fake.watches()[1].after_revision() == 0;
  }));
}

TEST_F(RegistryTest, AWatchThatIsRefusedEnds) {
  store().FailWith([](const std::string&) {
    return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "service: no name");
  });
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_EQ(watcher.Next().status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(RegistryTest, SilenceGrowsWhileNobodyAnswers) {
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_GT(watcher.silence(), absl::ZeroDuration());
  EXPECT_TRUE(watcher.Next().ok());
  EXPECT_EQ(watcher.silence(), absl::ZeroDuration());
  first_.Kill();
  second_.Kill();
  auto waiting = std::async(std::launch::async, [&] { return watcher.Next().status(); });
  while (watcher.silence() == absl::ZeroDuration()) std::this_thread::yield();
  watcher.Cancel();
  EXPECT_EQ(waiting.get().code(), absl::StatusCode::kCancelled);
}

TEST_F(RegistryTest, AMemberThatIsCutOffItselfDoesNotKeepUsInformed) {
  RegistryWatcher watcher(*client_, OfCompute());
  EXPECT_TRUE(watcher.Next().ok());
  store().SendProgressOfAge(7000);
  EXPECT_TRUE(watcher.Next().ok());
  EXPECT_GE(watcher.silence(), absl::Seconds(7));
  store().SendProgressOfAge(0);
  EXPECT_TRUE(watcher.Next().ok());
  EXPECT_EQ(watcher.silence(), absl::ZeroDuration());
}

TEST_F(RegistryTest, WhereNobodyHasALeaderAWatchBeginsWithWhatAMemberHas) {
  store().Put(Instance("a"));
  store().SetTimeWithoutLeader(7000);
  RegistryWatcher watcher(*client_, OfCompute());
  auto update = watcher.Next();
  ASSERT_TRUE(update.ok());
  EXPECT_THAT(IdsOf(*update), ElementsAre("a"));
  EXPECT_GE(watcher.silence(), absl::Seconds(7));
  // It waits for a member that has one, and goes on there.
  store().Put(Instance("b"));
  store().SetTimeWithoutLeader(0);
  update = watcher.Next();
  ASSERT_TRUE(update.ok());
  EXPECT_FALSE(update->full_state);
  EXPECT_THAT(IdsOf(*update), ElementsAre("b"));
  EXPECT_EQ(watcher.silence(), absl::ZeroDuration());
  EXPECT_TRUE(store().Await([](FakeRegistry& registry) { return registry.watches().size() == 2; }));
}

// --- Registrations that are kept ---

TEST_F(RegistryTest, WhatIsKeptIsRegisteredAndHasHeartbeats) {
  // The first message may hold only some of them: it is refused, and the next one registers all together. So
  // their heartbeats are due together.
  std::promise<void> all_kept;
  store().FailWith([&, is_first = true](const std::string&) mutable {
    if (!std::exchange(is_first, false)) return grpc::Status::OK;
    all_kept.get_future().wait();
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "no more for now");
  });
  RegistrationKeeper keeper(*registry_, {});
  for (const char* id : {"a", "b", "c"}) keeper.Keep(Instance(id, 1));
  all_kept.set_value();
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 3; }));
  // All that are due go in one message.
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    return !fake.heartbeats().empty() && fake.heartbeats().back().heartbeats_size() == 3;
  }));
}

TEST_F(RegistryTest, APermanentInstanceHasNoHeartbeats) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("permanent"));
  keeper.Keep(Instance("ephemeral", 1));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.heartbeats().size() >= 2; }));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    return fake.Find("compute", "permanent") != nullptr && fake.heartbeats().back().heartbeats_size() == 1;
  }));
}

TEST_F(RegistryTest, WhatTheRegistryHasLostIsRegisteredAnew) {
  std::promise<int64_t> first, second;
  RegistrationKeeper keeper(*registry_, {.on_registered = [&](const auto&, const v1::RegisterResult& result) {
    (result.generation() == 1 ? first : second).set_value(result.generation());
  }});
  keeper.Keep(Instance("a", 1));
  EXPECT_EQ(first.get_future().get(), 1);
  store().Lose("compute", "a");
  EXPECT_EQ(second.get_future().get(), 2);
  size_t before = 0;
  EXPECT_TRUE(store().Await([&](const FakeRegistry& fake) {
    if (before == 0) before = fake.heartbeats().size();
    return fake.heartbeats().size() > before;
  })) << "and has heartbeats again";
}

TEST_F(RegistryTest, HeartbeatsGoOnAtAnotherMember) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 1));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return !fake.heartbeats().empty(); }));
  first_.Kill();
  size_t before = 0;
  EXPECT_TRUE(store().Await([&](const FakeRegistry& fake) {
    if (before == 0) before = fake.heartbeats().size();
    return fake.heartbeats().size() > before;
  }));
}

TEST_F(RegistryTest, TroubleIsToldAndTriedAgain) {
  std::promise<absl::Status> told;
  bool first = true;
  RegistrationKeeper keeper(*registry_, {.on_trouble = [&](const absl::Status& status) {
    if (std::exchange(first, false)) told.set_value(status);
  }});
  store().FailWith([](const std::string&) {
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "no more for now");
  });
  keeper.Keep(Instance("a", 1));
  EXPECT_EQ(told.get_future().get().code(), absl::StatusCode::kResourceExhausted);
  store().FailWith(nullptr);
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
}

TEST_F(RegistryTest, HeartbeatsGoOnWhileNothingCanBeRegistered) {
  std::promise<void> told;
  RegistrationKeeper keeper(*registry_, {.on_trouble = [&, is_first = true](const absl::Status&) mutable {
    if (std::exchange(is_first, false)) told.set_value();
  }});
  keeper.Keep(Instance("a", 1));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  store().FailWith([](const std::string& method) {
    return method == "Register" ? WireStatus(ClientError::kNoSpace) : grpc::Status::OK;
  });
  keeper.Keep(Instance("b", 1));
  told.get_future().wait();
  size_t before = 0;
  EXPECT_TRUE(store().Await([&](const FakeRegistry& fake) {
    if (before == 0) before = fake.heartbeats().size() + 1;
    return fake.heartbeats().size() > before;
  }));
}

TEST_F(RegistryTest, ARefusedOneDoesNotKeepTheOthersOut) {
  std::promise<std::string> refused;
  RegistrationKeeper keeper(*registry_,
                            {.on_refused = [&](const v1::Instance& instance, const absl::Status& status) {
                              refused.set_value(instance.id() + ": " + std::string(status.message()));
                            }});
  keeper.Keep(Instance("a", 1));
  keeper.Keep(Instance("-bad", 1));
  keeper.Keep(Instance("c", 1));
  EXPECT_THAT(refused.get_future().get(), HasSubstr("-bad: "));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 2; }));
}

TEST_F(RegistryTest, AMessageRefusedAsAWholeIsSentOneByOne) {
  int calls = 0;
  store().FailWith([&](const std::string& method) {
    const bool refuse = method == "Register" && calls++ == 0;
    return refuse ? WireStatus(ClientError::kRequestTooLarge) : grpc::Status::OK;
  });
  v1::Instance large = Instance("a");
  (*large.mutable_metadata())["k"] = "v";
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(large);
  keeper.Keep(Instance("b"));
  keeper.Keep(Instance("c"));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() >= 2; }));
}

TEST_F(RegistryTest, AStateThatIsSetGoesOutAtOnce) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  keeper.SetState("", "compute", "a", v1::INSTANCE_STATE_WARNING, "disk nearly full");
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    const v1::Instance* instance = fake.Find("compute", "a");
    return instance->state() == v1::INSTANCE_STATE_WARNING && instance->note() == "disk nearly full";
  }));
}

TEST_F(RegistryTest, AStateIsToldInAWayThatTheRegistryTakes) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  const std::string tail(2000, 'x');
  keeper.SetState("", "compute", "a", v1::INSTANCE_STATE_CRITICAL, "zu groß:\n\xff\t" + tail);
  keeper.SetState("", "compute", "a", v1::INSTANCE_STATE_DRAINING, "by itself");
  EXPECT_TRUE(store().Await([&](const FakeRegistry& fake) {
    const v1::Instance* instance = fake.Find("compute", "a");
    return instance->state() == v1::INSTANCE_STATE_CRITICAL &&
           instance->note() == ("zu groß: ? " + tail).substr(0, 1024);
  }));
}

TEST_F(RegistryTest, WhatIsKeptAgainIsReplaced) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  v1::Instance other = Instance("a", 3600);
  other.set_address("10.0.0.2");
  keeper.Keep(other);
  EXPECT_TRUE(store().Await(
      [](const FakeRegistry& fake) { return fake.Find("compute", "a")->address() == "10.0.0.2"; }));
}

TEST_F(RegistryTest, WhatIsDroppedIsDeregistered) {
  RegistrationKeeper keeper(*registry_, {});
  for (const char* id : {"a", "b", "c"}) keeper.Keep(Instance(id, 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 3; }));
  keeper.Drop("", "compute", "b");
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 2; }));
  EXPECT_TRUE(keeper.DropAll(absl::Seconds(20)));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 0; }));
}

TEST_F(RegistryTest, ADroppedOneThatTheRegistryNeverTookKeepsNobodyOut) {
  std::promise<void> told;
  RegistrationKeeper keeper(*registry_, {.on_trouble = [&, is_first = true](const absl::Status&) mutable {
    if (std::exchange(is_first, false)) told.set_value();
  }});
  store().FailWith([](const std::string& method) {
    return method == "Register" ? WireStatus(ClientError::kNoSpace) : grpc::Status::OK;
  });
  keeper.Keep(Instance("-bad"));
  told.get_future().wait();
  keeper.Drop("", "compute", "-bad");
  keeper.Keep(Instance("good"));
  store().FailWith(nullptr);
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  EXPECT_TRUE(keeper.DropAll(absl::Seconds(20)));
}

TEST_F(RegistryTest, SomebodyElsesNewRegistrationIsNotDropped) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  store().Put(Instance("a"));  // a later generation
  EXPECT_TRUE(keeper.DropAll(absl::Seconds(20)));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
}

TEST_F(RegistryTest, DropAllGivesUpWhenNobodyAnswers) {
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 1; }));
  store().FailWith([](const std::string&) {
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "no more for now");
  });
  EXPECT_FALSE(keeper.DropAll(absl::Milliseconds(50)));
}

// A message that is too large is refused each time, and all in it run out.
TEST_F(RegistryTest, HeartbeatsOfManyBytesGoInSeveralMessages) {
  const std::vector<std::string> ids = {std::string(300'000, 'a'), std::string(300'000, 'b'),
                                        std::string(300'000, 'c')};
  RegistrationKeeper keeper(*registry_, {});
  for (const std::string& id : ids) keeper.Keep(Instance(id, 3600));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 3; }));
  std::promise<void> all_due;
  store().FailWith([&, is_first = true](const std::string&) mutable {
    if (std::exchange(is_first, false)) all_due.get_future().wait();
    return grpc::Status::OK;
  });
  for (const std::string& id : ids)
    keeper.SetState("", "compute", id, v1::INSTANCE_STATE_CRITICAL, "all at once");
  all_due.set_value();
  EXPECT_TRUE(store().Await([&](const FakeRegistry& fake) {
    return std::all_of(ids.begin(), ids.end(), [&](const std::string& id) {
      return fake.Find("compute", id)->state() == v1::INSTANCE_STATE_CRITICAL;
    });
  }));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    return std::all_of(fake.heartbeats().begin(), fake.heartbeats().end(),
                       [](const auto& request) { return request.heartbeats_size() == 1; });
  }));
}

TEST_F(RegistryTest, ManyInstancesFitTheLimitsOfAMessage) {
  RegistrationKeeper keeper(*registry_, {});
  for (int i = 0; i < 2500; ++i) keeper.Keep(Instance("i" + std::to_string(i), 1));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.size() == 2500; }));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    return !fake.heartbeats().empty() && fake.heartbeats().back().heartbeats_size() > 500;
  }));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) {
    for (const auto& request : fake.registrations()) {
      if (request.instances_size() > kMostRegistrations) return false;
    }
    return true;
  }));
}

TEST_F(RegistryTest, WhatOnlyLearnersHaveRefusedIsRegisteredLater) {
  int calls = 0;
  store().FailWith([&](const std::string&) {
    return ++calls > 2
               ? grpc::Status::OK
               : grpc::Status(grpc::StatusCode::FAILED_PRECONDITION,
                              "etcdserver: rpc not supported for learner: send it to a voting member");
  });
  RegistrationKeeper keeper(*registry_, {});
  keeper.Keep(Instance("a", 30));
  EXPECT_TRUE(store().Await([](const FakeRegistry& fake) { return fake.Find("compute", "a") != nullptr; }));
}

}  // namespace
}  // namespace cairn::client
