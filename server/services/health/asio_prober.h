// Runs HTTP, TCP and gRPC checks on a thread of its own. Further threads look up names, for each run and each
// redirect, and CheckTargets judges the addresses.
//
// A few hundred checks always have a place, and start at once. When a zone falls silent, thousands wait for
// their timeouts. These further runs are *extras*, and only their real costs limit them:
//   - CPU: a timer starts a few at a time. It fires late while the thread is behind with open connections.
//   - Memory: see ProberLimits.
//   - Descriptors: extras borrow them, and return to their queue if clients need them (common/descriptors.h).
// Checks that got no answer the last time wait in their own queue, behind the others.
//
// Thread safety: the core loop's thread. Destroy it after the loop has stopped, or on that thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_ASIO_PROBER_H_
#define CAIRN_SERVER_SERVICES_HEALTH_ASIO_PROBER_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ssl/context.hpp"
#include "boost/asio/steady_timer.hpp"
#include "common/name_lookups.h"
#include "server/loop/ports.h"
#include "server/services/health/check_targets.h"
#include "server/services/health/probe.h"
#include "server/services/health/prober.h"
#include "server/services/health/service_turns.h"

namespace cairn::server {

struct ProberLimits {
  size_t places = 256;  // Silent targets have half as many more.
  size_t bytes_of_extras = 96 << 20;
};

class AsioProber final : public Prober {
 public:
  // A name whose servers say nothing holds one of these up for some seconds.
  static constexpr size_t kNameThreads = 16;

  // `loop` and `targets` outlive it.
  AsioProber(Loop& loop, const CheckTargets& targets, const ProberLimits& limits = {});
  ~AsioProber() override;
  AsioProber(const AsioProber&) = delete;
  AsioProber& operator=(const AsioProber&) = delete;

  void Probe(std::shared_ptr<const ProbeTarget> target, absl::AnyInvocable<void(ProbeResult)> done) override;
  CheckDelay LongestWait() const override;

 private:
  using Clock = std::chrono::steady_clock;
  using Done = absl::AnyInvocable<void(ProbeResult)>;
  struct Waiting {
    std::shared_ptr<const ProbeTarget> target;
    Done done;
    Clock::time_point since;
  };
  using Lane = ServiceTurns<Waiting>;
  struct Run;

  // On the prober's thread.
  Lane& LaneOf(const ProbeTarget& target) { return target.is_silent ? silent_ : answering_; }
  void FillPlaces(Lane& lane);
  void Start(Waiting waiting, bool is_extra);
  void OnEnded(Run& run, ProbeResult result);
  void Charge(Run& run, size_t bytes);
  // Cancels an extra, and starts no other for a while. It then waits in its queue again.
  void Recall(Run& run, Shortage shortage, Clock::duration pause);
  void TickIfNeeded();
  void Tick();
  void StartExtras();
  void HandOverResults();
  void PublishOldest();
  // Makes the context on first use, because the trusted authorities take megabytes of memory.
  boost::asio::ssl::context& Tls(bool verifies);

  Loop& loop_;
  const ProberLimits limits_;
  const ProbeContext context_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // the core loop's thread

  // The prober's thread writes these for LongestWait().
  std::atomic<Clock::time_point> oldest_since_ = Clock::time_point::max();
  std::atomic<Shortage> oldest_shortage_ = Shortage::kProcessor;

  // The prober's thread.
  std::optional<boost::asio::ssl::context> tls_[2];  // by `verifies`
  Lane answering_;
  Lane silent_;
  std::list<Run*> extras_;  // the oldest first
  size_t bytes_of_extras_ = 0;
  Clock::time_point extras_pause_until_;
  struct {
    Shortage of = Shortage::kProcessor;
    Clock::time_point at;
  } shortage_;  // the last one that kept an extra from running
  std::vector<std::pair<Done, ProbeResult>> results_;
  size_t running_ = 0;
  Clock::time_point published_at_;
  bool ticks_ = false;

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running_;
  boost::asio::steady_timer tick_{io_};
  NameLookups names_{io_, kNameThreads};
  std::thread thread_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_ASIO_PROBER_H_
