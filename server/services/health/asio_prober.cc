#include "server/services/health/asio_prober.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "boost/asio/co_spawn.hpp"
#include "boost/asio/post.hpp"
#include "common/check.h"
#include "common/descriptors.h"
#include "common/http/client_tls.h"

namespace cairn::server {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds kProberTick(10);
constexpr int kExtrasPerTick = 64;
// A check with TLS counts as this many, because its handshake comes after the tick.
constexpr int kWeightOfTls = 4;
constexpr size_t kBytesOfRun = 6 << 10;
constexpr size_t kBytesOfTls = 96 << 10;
constexpr std::chrono::milliseconds kPauseAfterRefusal(100);
// Clients must have time to take the descriptors that were given back.
constexpr std::chrono::seconds kPauseForClients(2);

// Runs in a place are never recalled, so they may take only a small part of the descriptors.
size_t PlacesOf(const ProberLimits& limits) {
  return std::clamp<size_t>(DescriptorsForClients() / 16, 1, limits.places);
}

bool UsesTls(const v1::Check& check) { return check.http().tls() || check.tcp().tls() || check.grpc().tls(); }

}  // namespace

struct AsioProber::Run {
  Run(Waiting from, asio::io_context& io, NameLookups& names)
      : waiting(std::move(from)), connection(io.get_executor(), names, waiting.target->timeout) {}

  Waiting waiting;
  const Clock::time_point began = Clock::now();
  ClientConnection connection;
  std::optional<std::list<Run*>::iterator> among_extras;
  size_t bytes = 0;  // its part of bytes_of_extras_
  bool is_recalled = false;
};

AsioProber::AsioProber(Loop& loop, const CheckTargets& targets, const ProberLimits& limits)
    : loop_(loop),
      limits_(limits),
      context_{&targets, [this](bool verifies) -> asio::ssl::context& { return Tls(verifies); }},
      answering_{PlacesOf(limits)},
      silent_{std::max<size_t>(PlacesOf(limits) / 2, 1)},
      keep_running_(io_.get_executor()) {
  thread_ = std::thread([this] { io_.run(); });
}

AsioProber::~AsioProber() {
  *alive_ = false;
  io_.stop();
  thread_.join();
  CountBorrowedDescriptors(-static_cast<ptrdiff_t>(running_));
}

void AsioProber::Probe(std::shared_ptr<const ProbeTarget> target, Done done) {
  asio::post(io_, [this, waiting = Waiting{std::move(target), std::move(done), Clock::now()}]() mutable {
    Lane& lane = LaneOf(*waiting.target);
    const std::string& service = waiting.target->service;
    lane.Add(service, std::move(waiting));
    FillPlaces(lane);
  });
}

CheckDelay AsioProber::LongestWait() const {
  const Clock::time_point now = Clock::now();
  return {absl::FromChrono(now - std::min(now, oldest_since_.load())), oldest_shortage_};
}

asio::ssl::context& AsioProber::Tls(bool verifies) {
  std::optional<asio::ssl::context>& tls = tls_[verifies];
  return tls.has_value() ? *tls : tls.emplace(ClientTls(verifies));
}

void AsioProber::FillPlaces(Lane& lane) {
  while (std::optional<Waiting> next = lane.TakeNext()) Start(*std::move(next), /*is_extra=*/false);
  TickIfNeeded();
}

void AsioProber::Start(Waiting waiting, bool is_extra) {
  const ProbeTarget& target = *waiting.target;
  if (target.expires_in_queue && absl::FromChrono(Clock::now() - waiting.since) >= target.timeout) {
    LaneOf(target).End(target.service, /*had_place=*/!is_extra);
    results_.emplace_back(std::move(waiting.done), ProbeResult()).second.ran = false;
    return;
  }
  auto owned = std::make_unique<Run>(std::move(waiting), io_, names_);
  Run& run = *owned;
  run.connection.ExcuseQueuedLookups();
  ++running_;
  CountBorrowedDescriptors(1);
  if (is_extra) {
    run.among_extras = extras_.insert(extras_.end(), &run);
    Charge(run, kBytesOfRun);
    const auto on_socket = [this, &run](int descriptor) {
      if (static_cast<size_t>(descriptor) >= DescriptorsForBorrowers())
        Recall(run, Shortage::kDescriptors, kPauseAfterRefusal);
    };
    const auto on_tls = [this, &run] {
      if (bytes_of_extras_ >= limits_.bytes_of_extras)
        return Recall(run, Shortage::kMemory, kPauseAfterRefusal);
      Charge(run, kBytesOfRun + kBytesOfTls);
    };
    run.connection.set_hooks({on_socket, on_tls});
  }
  asio::co_spawn(io_, RunProbe(context_, target, run.connection),
                 [this, owned = std::move(owned)](const std::exception_ptr& failed, ProbeResult result) {
                   CAIRN_CHECK(failed == nullptr) << "a check ended with an exception";
                   OnEnded(*owned, std::move(result));
                 });
}

void AsioProber::OnEnded(Run& run, ProbeResult result) {
  const ProbeTarget& target = *run.waiting.target;
  Lane& lane = LaneOf(target);
  lane.End(target.service, /*had_place=*/!run.among_extras.has_value());
  --running_;
  Charge(run, 0);
  CountBorrowedDescriptors(-1);
  if (run.among_extras.has_value()) extras_.erase(*run.among_extras);
  if (run.is_recalled) {
    lane.AddFirst(target.service, std::move(run.waiting));
  } else {
    result.waited = absl::FromChrono(run.began - run.waiting.since);
    result.took = absl::FromChrono(Clock::now() - run.began);
    result.timed_out = run.connection.is_late();
    if (result.ran && shortage_.at >= run.waiting.since) result.shortage = shortage_.of;
    results_.emplace_back(std::move(run.waiting.done), std::move(result));
  }
  if (running_ == 0) HandOverResults();
  FillPlaces(lane);
}

void AsioProber::Charge(Run& run, size_t bytes) {
  bytes_of_extras_ += bytes - std::exchange(run.bytes, bytes);
}

void AsioProber::Recall(Run& run, Shortage shortage, Clock::duration pause) {
  run.is_recalled = true;
  run.connection.Cancel();
  shortage_ = {shortage, Clock::now()};
  extras_pause_until_ = std::max(extras_pause_until_, Clock::now() + pause);
}

void AsioProber::TickIfNeeded() {
  const bool has_work =
      answering_.has_waiting() || silent_.has_waiting() || !extras_.empty() || !results_.empty();
  if (!has_work || std::exchange(ticks_, true)) return;
  tick_.expires_after(kProberTick);
  tick_.async_wait([this](const boost::system::error_code&) { Tick(); });
}

void AsioProber::Tick() {
  ticks_ = false;
  size_t to_give_back = TakeDescriptorsToGiveBack();
  for (auto newest = extras_.rbegin(); newest != extras_.rend() && to_give_back > 0; ++newest) {
    if ((*newest)->is_recalled) continue;
    Recall(**newest, Shortage::kDescriptors, kPauseForClients);
    --to_give_back;
  }
  StartExtras();
  HandOverResults();
  PublishOldest();
  TickIfNeeded();
}

void AsioProber::PublishOldest() {
  constexpr std::chrono::milliseconds kEvery(500);  // Thousands of services may be waiting.
  const bool has_waiting = answering_.has_waiting() || silent_.has_waiting();
  if (has_waiting && Clock::now() - published_at_ < kEvery) return;
  published_at_ = Clock::now();
  Clock::time_point oldest = Clock::time_point::max();
  for (const Lane* lane : {&answering_, &silent_})
    lane->VisitNext([&oldest](const Waiting& next) { oldest = std::min(oldest, next.since); });
  oldest_since_ = oldest;
  oldest_shortage_ = shortage_.at >= oldest ? shortage_.of : Shortage::kProcessor;
}

void AsioProber::StartExtras() {
  if (Clock::now() < extras_pause_until_) return;
  int left = kExtrasPerTick;
  for (Lane* lane : {&answering_, &silent_}) {
    while (left > 0 && lane->has_waiting()) {
      if (bytes_of_extras_ >= limits_.bytes_of_extras) {
        shortage_ = {Shortage::kMemory, Clock::now()};
        return;
      }
      Waiting next = lane->TakeWithoutPlace();
      left -= UsesTls(next.target->check) ? kWeightOfTls : 1;
      Start(std::move(next), /*is_extra=*/true);
    }
  }
}

// Results travel together, because waking the core loop costs about as much as a check.
void AsioProber::HandOverResults() {
  if (results_.empty()) return;
  loop_.Post([alive = alive_, results = std::exchange(results_, {})]() mutable {
    for (auto& [done, result] : results) {
      if (*alive) done(std::move(result));
    }
  });
}

}  // namespace cairn::server
