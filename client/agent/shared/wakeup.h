// Lets coroutines wait for each other.
//
// Thread safety: the executor's thread.
#ifndef CAIRN_CLIENT_AGENT_SHARED_WAKEUP_H_
#define CAIRN_CLIENT_AGENT_SHARED_WAKEUP_H_

#include <chrono>
#include <cstdint>
#include <memory>

#include "boost/asio/awaitable.hpp"
#include "boost/asio/redirect_error.hpp"
#include "boost/asio/steady_timer.hpp"
#include "boost/asio/use_awaitable.hpp"

namespace cairn::agent {

template <typename Result>
using Async = boost::asio::awaitable<Result>;
using SteadyClock = std::chrono::steady_clock;

class Wakeup {
 public:
  explicit Wakeup(const boost::asio::any_io_executor& executor)
      : timer_(executor, SteadyClock::time_point::max()) {}

  // Any number of coroutines may wait.
  Async<void> Wait() {
    boost::system::error_code ignored;
    co_await timer_.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
  }
  // Use it only on an object for which one coroutine waits.
  Async<void> WaitAtMost(SteadyClock::duration time) {
    timer_.expires_after(time);
    return Wait();
  }
  void WakeAll() { timer_.cancel(); }

 private:
  boost::asio::steady_timer timer_;
};

// Lets one coroutine at a time go on, in the order of their arrival.
class TurnQueue {
 public:
  struct EndTurn {
    void operator()(TurnQueue* turns) const {
      ++turns->current_;
      turns->ended_.WakeAll();
    }
  };
  using Turn = std::unique_ptr<TurnQueue, EndTurn>;  // The turn lasts while it exists.

  explicit TurnQueue(const boost::asio::any_io_executor& executor) : ended_(executor) {}

  Async<Turn> Take() {
    const uint64_t own = next_++;
    while (current_ != own) co_await ended_.Wait();
    co_return Turn(this);
  }

 private:
  uint64_t next_ = 0, current_ = 0;
  Wakeup ended_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SHARED_WAKEUP_H_
