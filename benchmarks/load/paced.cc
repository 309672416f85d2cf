// Puts on a clock, whatever becomes of those before: what a client with a steady load sees while something
// else happens to the cluster.
#include <signal.h>

#include <fstream>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "benchmarks/load/pool.h"
#include "benchmarks/load/workload.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::load {
namespace {

volatile sig_atomic_t interrupted = 0;

constexpr auto kReconnect = std::chrono::milliseconds(20);
constexpr auto kDrain = std::chrono::seconds(3);  // for the answers that are still to come

double MonotonicSeconds(Clock::time_point time) {
  return std::chrono::duration<double>(time.time_since_epoch()).count();
}

class Paced {
 public:
  Paced(const Options& options, Meter& meter) : options_(options), meter_(meter), random_(options.seed) {}

  absl::Status Run() {
    if (options_.rate <= 0) return absl::InvalidArgumentError("paced: --rate must be positive");
    channels_.resize(options_.endpoints.size());
    for (size_t i = 0; i < channels_.size(); ++i) {
      if (absl::Status status = Connect(i); !status.ok()) return status;
    }
    put_.set_value(std::string(options_.value_bytes, 'v'));
    signal(SIGINT, [](int) { interrupted = 1; });  // ends the load early, in order
    next_put_ = Clock::now();
    meter_.Open();
    PutNext();
    reactor_.Run(Clock::now() + std::chrono::duration_cast<Clock::duration>(
                                    std::chrono::duration<double>(options_.seconds)));
    meter_.Close();
    stopping_ = true;
    if (under_way_ > 0) reactor_.Run(Clock::now() + kDrain);
    if (lost_ > 0 && !options_.tolerate_errors) meter_.CountError();
    meter_.Set("lost", static_cast<double>(lost_));
    return WriteTimeline();
  }

 private:
  struct Done {
    Clock::time_point due;
    Clock::time_point answered;
  };

  absl::Status Connect(size_t i) {
    auto channel = Channel::Connect(reactor_, options_.endpoints[i], options_.credentials);
    if (!channel.ok()) return channel.status();
    channels_[i] = *std::move(channel);
    return absl::OkStatus();
  }

  void PutNext() {
    if (stopping_) return;
    if (interrupted != 0) return reactor_.Stop();
    const Clock::time_point due = Clock::now();  // this client never waits for an answer before it sends
    next_put_ +=
        std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(1 / options_.rate));
    reactor_.At(next_put_, [this] { PutNext(); });

    const size_t place = puts_++ % channels_.size();
    if (channels_[place] == nullptr || channels_[place]->broken()) {
      ++lost_;
      if (Clock::now() >= reconnect_at_) {
        reconnect_at_ = Clock::now() + kReconnect;
        (void)Connect(place);  // not there yet: tried again later
      }
      return;
    }
    put_.set_key(absl::StrFormat("key/%0*d", static_cast<int>(options_.key_bytes) - 4,
                                 static_cast<int64_t>(random_() % options_.keys)));
    ++under_way_;
    channels_[place]->Call("/etcdserverpb.KV/Put", put_.SerializeAsString(),
                           [this, due](int code, std::string_view) {
                             if (--under_way_ == 0 && stopping_) reactor_.Stop();
                             const Clock::time_point now = Clock::now();
                             if (code != kOk) {
                               ++lost_;
                               return;
                             }
                             meter_.Count(1);
                             meter_.Time(now - due);
                             done_.push_back({due, now});
                           });
  }

  absl::Status WriteTimeline() {
    if (options_.timeline.empty()) return absl::OkStatus();
    std::ofstream file(options_.timeline);
    for (const Done& done : done_) {
      file << absl::StrFormat("%.6f %.6f\n", MonotonicSeconds(done.due), MonotonicSeconds(done.answered));
    }
    file.close();
    return file ? absl::OkStatus() : absl::UnavailableError("cannot write " + options_.timeline);
  }

  const Options& options_;
  Meter& meter_;
  Reactor reactor_;
  std::vector<std::unique_ptr<Channel>> channels_;  // one an endpoint
  etcdserverpb::PutRequest put_;
  std::mt19937_64 random_;
  Clock::time_point next_put_;
  Clock::time_point reconnect_at_;
  std::vector<Done> done_;
  uint64_t puts_ = 0;
  uint64_t under_way_ = 0;
  uint64_t lost_ = 0;
  bool stopping_ = false;
};

}  // namespace

absl::Status RunPaced(const Options& options, Meter& meter) { return Paced(options, meter).Run(); }

}  // namespace cairn::load
