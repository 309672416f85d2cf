#include "benchmarks/load/fleet/host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/fleet/fields.h"
#include "proto/etcd/auth.pb.h"

namespace cairn::load::fleet {
namespace {

using std::chrono::milliseconds;

// These are the defaults of the Go library.
constexpr milliseconds kAttemptLimit(5000);
constexpr milliseconds kFirstPause(50);
constexpr milliseconds kLongestPause(2000);
constexpr milliseconds kLongestSilence(30'000);

bool IsWorthKeeping(const Channel& channel) {
  const std::optional<Clock::time_point> last_read = channel.last_read();
  return !channel.broken() && last_read.has_value() && Clock::now() - *last_read < kLongestSilence;
}

}  // namespace

Host::Host(const Options& options, Reactor& reactor, World& world, std::mt19937_64& random, uint32_t number)
    : options_(options),
      reactor_(reactor),
      world_(world),
      random_(random),
      number_(number),
      dialect_(options.workload == "fleet-etcd" ? EtcdDialect(world, number) : CairnDialect(world, number)),
      endpoints_(options.endpoints),
      channels_(endpoints_.size()),
      lives_(world.layout.slots_of_host()) {
  std::ranges::shuffle(endpoints_, random_);
}

void Host::Start() {
  for (uint32_t i = 0; i < lives_.size(); ++i) {
    to_register_.push_back({number_ * world_.layout.slots_of_host() + i, 0});
    world_.checker.Starts(to_register_.back(), Clock::now(), /*is_timed=*/false);
  }
  Connect();
  if (!world_.page_ports.empty()) return;
  reactor_.At(Clock::now() + milliseconds(random_() % (1000 * world_.ttl_s / 3)), [this] { Beat(); });
}

// All hosts share one thread. Without this wait, their handshakes would make the calls of connected hosts
// time out, whatever the members do.
void Host::Reconnect() {
  reactor_.WhenCaughtUp([this, due = Clock::now()] {
    world_.longest_connect_lag = std::max(world_.longest_connect_lag, Clock::now() - due);
    Connect();
  });
}

void Host::Connect() {
  if (is_dead_) return;
  std::unique_ptr<Channel>& channel = ChannelOf(turn_);
  if (channel == nullptr || !IsWorthKeeping(*channel)) {
    channel.reset();
    const std::string source = absl::StrCat("127.1.", number_ / 250, ".", 1 + number_ % 250);
    auto connected = Channel::ConnectFrom(reactor_, source, endpoints_[turn_ % endpoints_.size()],
                                          {.tls = options_.credentials.tls, .token = ""});
    if (!connected.ok()) return Fail();
    channel = *std::move(connected);
  }
  options_.user.empty() || !token_.empty() ? Attach() : LogIn();
}

// The first host publishes the releases, which the other hosts may only read.
void Host::LogIn() {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(number_ == 0 ? "root" : options_.user);
  request.set_password(options_.password);
  const Dialect::Done done = Attempt(kAttemptLimit, [this](const auto&) { Attach(); });
  ChannelOf(turn_)->Call("/etcdserverpb.Auth/Authenticate", request.SerializeAsString(),
                         [this, done](int code, std::string_view reply) {
                           token_ =
                               Fields::BytesOf(reply, etcdserverpb::AuthenticateResponse::kTokenFieldNumber);
                           done(code == kOk, {});
                         });
}

void Host::Attach() {
  is_attached_ = true;
  ChannelOf(turn_)->set_token(token_);
  dialect_->Attach(*ChannelOf(turn_), [this, turn = turn_] {
    if (turn == turn_) Fail();
  });
  Work();
}

void Host::Fail() {
  const uint64_t failed = turn_++;
  is_attached_ = has_had_answer_ = is_changing_ = is_beating_ = false;
  milliseconds pause(0);
  if (++failures_ % endpoints_.size() == 0) {
    const auto rounds = std::min<size_t>(failures_ / endpoints_.size() - 1, 10);
    pause =
        std::min(kFirstPause * (1 << rounds), kLongestPause) * static_cast<int>(75 + random_() % 50) / 100;
  }
  // The channel may be calling.
  reactor_.At(Clock::now(), [this, pause, failed] {
    std::unique_ptr<Channel>& channel = ChannelOf(failed);
    const bool keeps = !options_.is_impatient && channel != nullptr && IsWorthKeeping(*channel);
    keeps ? channel->CancelAll() : channel.reset();
    reactor_.At(Clock::now() + pause, [this] { Reconnect(); });
  });
}

// The reactor may be about to deliver their events, so they close in a timer.
void Host::CloseOtherChannels() {
  reactor_.At(Clock::now(), [this] {
    for (size_t step = 1; step < channels_.size(); ++step) ChannelOf(turn_ + step).reset();
  });
}

Dialect::Done Host::Attempt(Clock::duration limit, std::function<void(const Dialect::Instances&)> on_ok) {
  const auto is_over = std::make_shared<bool>(false);
  reactor_.At(Clock::now() + limit, [this, is_over, turn = turn_] {
    if (turn == turn_ && !*is_over) Fail();
  });
  return
      [this, is_over, turn = turn_, on_ok = std::move(on_ok)](bool is_ok, const Dialect::Instances& unknown) {
        if (turn != turn_ || std::exchange(*is_over, true)) return;
        if (!is_ok) return Fail();
        failures_ = 0;
        if (!std::exchange(has_had_answer_, true)) CloseOtherChannels();
        on_ok(unknown);
        Work();
      };
}

void Host::Beat() {
  if (is_dead_ || is_muted_) return;
  reactor_.At(Clock::now() + milliseconds(1000 * world_.ttl_s / 3), [this] { Beat(); });
  is_beat_due_ = true;
  Work();
}

void Host::Work() {
  if (is_attached_ && is_beat_due_ && !registered_.empty() && !std::exchange(is_beating_, true)) {
    const milliseconds limit = std::min(kAttemptLimit, milliseconds(1000 * world_.ttl_s / 3));
    dialect_->Heartbeat(registered_, Attempt(limit, [this](const Dialect::Instances& unknown) {
                          is_beating_ = is_beat_due_ = false;
                          for (const InstanceId id : unknown) {
                            if (std::erase(registered_, id) > 0) to_register_.push_back(id);
                          }
                        }));
  }
  if (!is_attached_ || is_changing_) return;
  is_changing_ = true;
  if (!to_register_.empty()) {
    const auto on_each = [this](InstanceId id) { OnRegistered(id); };
    dialect_->Register(to_register_, on_each,
                       Attempt(kAttemptLimit, [this](const auto&) { is_changing_ = false; }));
  } else if (!to_remove_.empty()) {
    dialect_->Deregister(to_remove_.front(), Attempt(kAttemptLimit, [this](const auto&) {
                           is_changing_ = false;
                           to_remove_.erase(to_remove_.begin());
                         }));
  } else if (to_publish_ != 0) {
    dialect_->Publish(to_publish_, Attempt(kAttemptLimit, [this](const auto&) {
                        is_changing_ = false;
                        to_publish_ = 0;
                      }));
  } else {
    is_changing_ = false;
  }
}

void Host::OnRegistered(InstanceId id) {
  if (std::erase(to_register_, id) == 0) return;
  world_.checker.IsRegistered(id);
  const InstanceId former{id.slot, id.life - 1};
  if (std::erase(registered_, former) + std::erase(to_register_, former) > 0) {
    world_.checker.Ends(former, Clock::duration::zero(), /*is_timed=*/true);
    to_remove_.push_back(former);
  }
  registered_.push_back(id);
}

void Host::Replace(uint32_t slot, Clock::time_point due) {
  to_register_.push_back({slot, ++lives_[slot % lives_.size()]});
  world_.checker.Starts(to_register_.back(), due, /*is_timed=*/true);
  Work();
}

void Host::Publish(uint64_t release) {
  to_publish_ = release;
  Work();
}

void Host::Die() {
  if (std::exchange(is_dead_, true)) return;
  ++turn_;
  is_attached_ = false;
  for (std::unique_ptr<Channel>& channel : channels_) channel.reset();
  world_.checker.HostEnds(number_);
  for (const Dialect::Instances* some : {&registered_, &to_register_}) {
    for (const InstanceId id : *some)
      world_.checker.Ends(id, std::chrono::seconds(world_.ttl_s), /*is_timed=*/false);
  }
}

}  // namespace cairn::load::fleet
