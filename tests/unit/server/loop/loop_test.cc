#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <thread>

#include "server/loop/asio_loop.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;

TEST(AsioLoopTest, ATimerMayDestroyItselfAndOtherTimers) {
  AsioLoop loop;
  std::unique_ptr<Timer> self, other;
  self = loop.After(absl::ZeroDuration(), [&] {
    self.reset();
    other.reset();
  });
  other = loop.After(absl::Milliseconds(1), [] { ADD_FAILURE() << "a destroyed timer fired"; });
  const auto never = loop.After(absl::InfiniteDuration(), [] { ADD_FAILURE() << "an endless timer fired"; });
  const auto last = loop.After(absl::Milliseconds(2), [&] { loop.Stop(); });
  loop.Run();
  EXPECT_EQ(self, nullptr);
}

TEST(AsioLoopTest, ATimerThatRenewsItselfDoesNotStarvePosts) {
  AsioLoop loop;
  std::unique_ptr<Timer> timer;
  std::function<void()> renew = [&] {
    loop.Post([&] { loop.Stop(); });
    timer = loop.After(-absl::Seconds(1), renew);
  };
  timer = loop.After(absl::ZeroDuration(), renew);
  loop.Run();
  EXPECT_NE(timer, nullptr);
}

TEST(AsioLoopTest, ATimerMayOutliveTheLoop) {
  const auto held = std::make_shared<int>();
  std::unique_ptr<Timer> timer = AsioLoop().After(absl::ZeroDuration(), [held] {});
  timer.reset();
  EXPECT_EQ(held.use_count(), 1);
}

TEST(AsioLoopTest, RunsPostsInOrderInLaterTurns) {
  AsioLoop loop;
  std::vector<int> ran;
  loop.Post([&] {
    loop.Post([&] {
      ran.push_back(3);
      loop.Stop();
    });
    ran.push_back(1);
  });
  loop.Post([&] { ran.push_back(2); });
  loop.Run();
  EXPECT_THAT(ran, ElementsAre(1, 2, 3));
}

TEST(AsioLoopTest, TakesPostsFromManyThreadsWithoutLosingOne) {
  AsioLoop loop;
  constexpr int kThreads = 4;
  constexpr int kPosts = 20'000;
  std::vector<int> next(kThreads, 0);
  int total = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < kPosts; ++i) {
        loop.Post([&, t, i] {
          ASSERT_EQ(next[t]++, i);
          if (++total == kThreads * kPosts) loop.Stop();
        });
      }
    });
  }
  loop.Run();
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(total, kThreads * kPosts);
}

TEST(AsioLoopTest, FiresTimersInOrderAndNotTheCancelled) {
  AsioLoop loop;
  std::vector<int> fired;
  // `late` is due after `early`, however long this thread is held up between the two.
  const auto last = loop.After(absl::Hours(1), [&] { fired.push_back(3); });
  auto cancelled = loop.After(absl::Milliseconds(1), [&] { fired.push_back(0); });
  const auto early = loop.After(absl::Milliseconds(5), [&] { fired.push_back(1); });
  const absl::Duration begin = loop.Now();
  const auto late = loop.After(absl::Milliseconds(20), [&] {
    fired.push_back(2);
    loop.Stop();
  });
  cancelled.reset();
  loop.Run();
  EXPECT_THAT(fired, ElementsAre(1, 2));
  EXPECT_GE(loop.Now() - begin, absl::Milliseconds(20));
}

TEST(AsioLoopTest, OffloadsToAnotherThreadAndComesBack) {
  AsioLoop loop;
  const std::thread::id here = std::this_thread::get_id();
  bool worked_elsewhere = false;
  loop.Offload([&] { worked_elsewhere = std::this_thread::get_id() != here; },
               [&] {
                 EXPECT_EQ(std::this_thread::get_id(), here);
                 loop.Stop();
               });
  loop.Run();
  EXPECT_TRUE(worked_elsewhere);
}

TEST(AsioLoopTest, DropsWhatIsPostedOnceQuiet) {
  AsioLoop loop;
  auto held = std::make_shared<int>(0);
  loop.Post([held] {});
  loop.Quiesce();
  EXPECT_EQ(held.use_count(), 1);
  loop.Post([held] {});
  loop.Offload([held] {}, [held] {});
  EXPECT_EQ(held.use_count(), 1);
}

}  // namespace
}  // namespace cairn::server
