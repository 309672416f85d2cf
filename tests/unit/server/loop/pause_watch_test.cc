#include "server/loop/pause_watch.h"

#include <gtest/gtest.h>

#include <ctime>
#include <functional>
#include <memory>

#include "absl/time/clock.h"
#include "server/loop/asio_loop.h"

namespace cairn::server {
namespace {

// Repeats `pause` on a loop until the watch names `cause`. An overloaded host can add pauses of its own, and
// can hide the cause of one.
bool WatchNames(PauseCause cause, const std::function<void()>& pause) {
  AsioLoop loop;
  bool is_named = false;
  const PauseWatch watch(loop, [&](PauseCause seen, absl::Duration /*took*/) { is_named |= seen == cause; });
  std::unique_ptr<Timer> timer;
  int pauses = 0;
  std::function<void()> next = [&] {
    if (is_named || ++pauses > 100) return loop.Stop();
    pause();
    timer = loop.After(absl::Milliseconds(150), next);
  };
  timer = loop.After(absl::Milliseconds(150), next);
  loop.Run();
  return is_named;
}

TEST(PauseWatchTest, NamesALoopThatWaits) {
  EXPECT_TRUE(WatchNames(PauseCause::kBlockedLoop, [] {
    absl::SleepFor(absl::Milliseconds(300));  // allowed-sleep: it is the pause
  }));
}

TEST(PauseWatchTest, NamesALoopThatComputes) {
  EXPECT_TRUE(WatchNames(PauseCause::kBusyLoop, [] {
    for (const std::clock_t end = std::clock() + CLOCKS_PER_SEC / 4; std::clock() < end;) continue;
  }));
}

}  // namespace
}  // namespace cairn::server
