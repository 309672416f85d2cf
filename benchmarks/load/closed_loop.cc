#include "benchmarks/load/closed_loop.h"

#include <chrono>
#include <cstdint>
#include <vector>

#include "benchmarks/load/pool.h"

namespace cairn::load {
namespace {

constexpr auto kRunPatience = std::chrono::minutes(20);  // with a number of operations instead of a time

class ClosedLoop {
 public:
  ClosedLoop(const Options& options, Meter& meter, Operation& operation, bool by_number)
      : options_(options),
        meter_(meter),
        operation_(operation),
        by_number_(by_number),
        started_at_(static_cast<size_t>(options.outstanding)) {}

  absl::Status Run() {
    if (absl::Status status = pool_.Connect(options_, options_.connections); !status.ok()) return status;
    if (by_number_) meter_.Open();
    for (size_t place = 0; place < started_at_.size(); ++place) Begin(place);
    if (by_number_) {
      const bool done = reactor_.Run(Clock::now() + kRunPatience);
      meter_.Close();
      return done ? absl::OkStatus() : absl::DeadlineExceededError("the operations take too long");
    }
    reactor_.Run(After(options_.warmup_s));
    meter_.Open();
    reactor_.Run(After(options_.seconds));
    meter_.Close();
    meter_.Set("successes", static_cast<double>(successes_));
    return absl::OkStatus();
  }

 private:
  static Clock::time_point After(double seconds) {
    return Clock::now() + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  }

  void Begin(size_t place) {
    const bool enough = options_.operations > 0 && begun_ >= options_.operations;
    if (enough || !operation_.Next(place, &message_)) {
      if (under_way_ == 0) reactor_.Stop();
      return;
    }
    ++begun_;
    ++under_way_;
    started_at_[place] = Clock::now();
    // In a loop with one call at a time, the calls go to the members in turn as well.
    const size_t channel = started_at_.size() < pool_.size() ? begun_ : place;
    pool_[channel].Call(operation_.path(), message_,
                        [this, place](int code, std::string_view reply) { Finish(place, code, reply); });
  }

  void Finish(size_t place, int code, std::string_view reply) {
    --under_way_;
    meter_.Time(Clock::now() - started_at_[place]);
    meter_.Count(1);
    if (code != kOk || !operation_.Check(place, reply)) {
      meter_.CountError();
      if (code == kUnavailable) return reactor_.Stop();  // the connection is gone: the run is worth nothing
    } else if (meter_.open()) {
      ++successes_;
    }
    Begin(place);
  }

  const Options& options_;
  Meter& meter_;
  Reactor reactor_;
  Pool pool_{reactor_};
  Operation& operation_;
  const bool by_number_;
  std::vector<Clock::time_point> started_at_;
  std::string message_;
  uint64_t begun_ = 0;
  uint64_t under_way_ = 0;
  uint64_t successes_ = 0;  // while the meter is open
};

}  // namespace

absl::Status RunClosedLoop(const Options& options, Meter& meter, Operation& operation, bool by_number) {
  return ClosedLoop(options, meter, operation, by_number).Run();
}

}  // namespace cairn::load
