#include "client/agent/checks/check_runner.h"

#include <algorithm>
#include <utility>

namespace cairn::agent {
namespace {

constexpr absl::Duration kFirstWithin = absl::Seconds(1);

}  // namespace

CheckRunner::CheckRunner(boost::asio::io_context& io, CheckConfig config, std::mt19937_64& random,
                         std::function<void()> on_change)
    : io_(io),
      config_(std::move(config)),
      random_(random),
      on_change_(std::move(on_change)),
      state_(config_.passing_after, config_.failing_after, config_.warning_after),
      timer_(io) {
  const double chance = std::uniform_real_distribution<double>(0, 1)(random_);
  RunAfter(std::min(kFirstWithin, config_.interval) * chance);
}

void CheckRunner::RunAfter(absl::Duration pause) {
  timer_.expires_after(absl::ToChronoNanoseconds(std::max(pause, absl::ZeroDuration())));
  // The handler may be queued already when the timer is destroyed with the runner.
  timer_.async_wait([this, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error) {
    if (!error && !alive.expired()) Run();
  });
}

void CheckRunner::Run() {
  begun_ = std::chrono::steady_clock::now();
  if (probe_ != nullptr) {
    if (std::string what = probe_->hangs(); !what.empty()) {
      return Take({CheckResult::Outcome::kFailing, std::move(what)});
    }
  }
  probe_ = StartProbe(io_, config_, [this](const CheckResult& result) { Take(result); });
}

void CheckRunner::Take(const CheckResult& result) {
  const double chance = std::uniform_real_distribution<double>(0.9, 1.1)(random_);
  RunAfter(config_.interval * chance - absl::FromChrono(std::chrono::steady_clock::now() - begun_));
  text_ = result.text;
  if (state_.Record(result.outcome)) on_change_();
}

}  // namespace cairn::agent
