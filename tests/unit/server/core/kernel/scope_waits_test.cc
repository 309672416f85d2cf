#include "server/core/kernel/scope_waits.h"

#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/fake_loop.h"

namespace cairn::server {
namespace {

using storage::Space;

class ScopeWaitsTest : public ::testing::Test {
 protected:
  struct Waiting {
    int woken = 0;
    std::unique_ptr<ScopeWaits::Wait> wait;
  };
  std::unique_ptr<Waiting> Wait(const std::vector<storage::ScanScope>& scopes) {
    auto waiting = std::make_unique<Waiting>();
    waiting->wait = waits_.Add(scopes, [waiting = waiting.get()] { ++waiting->woken; });
    return waiting;
  }
  std::unique_ptr<Waiting> WaitFor(const std::string& prefix) { return Wait({{.prefix = prefix}}); }
  void Change(const std::vector<std::string>& keys, Space space = Space::kEtcd) {
    storage::RevisionEvents events;
    for (const std::string& key : keys) {
      storage::Event event;
      event.space = space;
      event.key = key;
      events.events.push_back(event);
    }
    waits_.OnApplied({&events, 1});
    loop_.Settle();
  }

  FakeLoop loop_;
  ScopeWaits waits_{loop_};
};

TEST_F(ScopeWaitsTest, EveryPrefixOfAKeyIsFoundAndNoOther) {
  std::vector<std::unique_ptr<Waiting>> prefixes;
  for (const char* prefix : {"", "a", "a/b", "a/b/c", "a/b/d"}) prefixes.push_back(WaitFor(prefix));
  std::vector<std::unique_ptr<Waiting>> others;
  for (const char* prefix : {"a/a", "a/b/", "a/bb", "a/b/cc", "b", "A", "a/b/c\x01"})
    others.push_back(WaitFor(prefix));
  Change({"a/b/c"});
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(prefixes[i]->woken, 1) << i;
  EXPECT_EQ(prefixes[4]->woken, 0);
  EXPECT_EQ(others[1]->woken, 1) << "a/b/ is one";
  for (size_t i : {0, 2, 3, 4, 5, 6}) EXPECT_EQ(others[i]->woken, 0) << i;
}

TEST_F(ScopeWaitsTest, ASingleKeyIsThatKeyInItsSpace) {
  const auto one = Wait({{.prefix = "a", .single = true}});
  const auto system = Wait({{.space = Space::kSystem, .prefix = "a", .single = true}});
  Change({"ab", "b", ""});
  EXPECT_EQ(one->woken + system->woken, 0);
  Change({"a"}, Space::kSystem);
  EXPECT_EQ(one->woken, 0);
  EXPECT_EQ(system->woken, 1);
}

TEST_F(ScopeWaitsTest, ManyChangesBeforeItsTurnAreOneWake) {
  const auto waiting = Wait({{.prefix = "a"}, {.prefix = "b"}, {.prefix = "a"}});
  Change({"a1", "a2", "b1"});
  EXPECT_EQ(waiting->woken, 1);
  Change({"b2"});
  EXPECT_EQ(waiting->woken, 2);
  EXPECT_EQ(waits_.woken(), 2u);
}

TEST_F(ScopeWaitsTest, AWaitThatEndedIsNotWokenAndLeavesNothing) {
  const auto stays = WaitFor("a");
  {
    const auto goes = WaitFor("a");
    EXPECT_EQ(waits_.size(), 2u);
  }
  EXPECT_EQ(waits_.size(), 1u);
  Change({"a"});
  EXPECT_EQ(stays->woken, 1);
  stays->wait.reset();
  Change({"a"});
  EXPECT_EQ(waits_.size(), 0u);
  EXPECT_EQ(waits_.woken(), 1u);
}

TEST_F(ScopeWaitsTest, AWakeMayEndItsWait) {
  Waiting waiting;
  waiting.wait = waits_.Add({{.prefix = "a"}}, [&] {
    ++waiting.woken;
    waiting.wait.reset();
  });
  waits_.WakeAll();
  loop_.Settle();
  EXPECT_EQ(waiting.woken, 1);
  EXPECT_EQ(waits_.size(), 0u);
}

}  // namespace
}  // namespace cairn::server
