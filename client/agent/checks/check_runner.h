// Carries out one check of a local service again and again, and knows its state.
//
// Thread safety: the thread that runs the io_context, `on_change` too; it must not destroy the runner.
#ifndef CAIRN_CLIENT_AGENT_CHECKS_CHECK_RUNNER_H_
#define CAIRN_CLIENT_AGENT_CHECKS_CHECK_RUNNER_H_

#include <chrono>
#include <functional>
#include <memory>
#include <random>
#include <string>

#include "boost/asio/io_context.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/checks/check_state.h"
#include "client/agent/checks/probe.h"
#include "client/agent/shared/settings.h"

namespace cairn::agent {

class CheckRunner {
 public:
  // The first attempt comes within a second, at a moment by chance; the next ones an interval after the last
  // one began, a tenth sooner or later by chance: so that many checks do not fall together.
  CheckRunner(boost::asio::io_context& io, CheckConfig config, std::mt19937_64& random,
              std::function<void()> on_change);

  const CheckConfig& config() const { return config_; }
  v1::InstanceState state() const { return state_.state(); }
  // Of the last attempt; empty before the first.
  const std::string& text() const { return text_; }

 private:
  void RunAfter(absl::Duration pause);
  void Run();
  void Take(const CheckResult& result);

  boost::asio::io_context& io_;
  const CheckConfig config_;
  std::mt19937_64& random_;
  const std::function<void()> on_change_;
  CheckState state_;
  std::string text_;
  boost::asio::steady_timer timer_;
  std::chrono::steady_clock::time_point begun_;
  std::unique_ptr<Probe> probe_;  // under way, or the last one
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CHECKS_CHECK_RUNNER_H_
