// Lets coroutines wait for each other.
//
// Thread safety: the executor's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_WAKEUP_H_
#define CAIRN_CLIENT_AGENT_CONSUL_WAKEUP_H_

#include <chrono>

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

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_WAKEUP_H_
