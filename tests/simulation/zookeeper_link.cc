#include "tests/simulation/zookeeper_link.h"

#include <algorithm>
#include <utility>

namespace cairn::sim {

void ZooKeeperLink::Accept(zookeeper::Hub& hub) {
  ToMember([this, &hub] {
    connection_ = std::make_unique<zookeeper::Connection>(
        hub, *this, zookeeper::Peer{.address = "10.0.0.1", .caller = Caller::Anonymous()});
  });
}

void ZooKeeperLink::Abort() {
  loop_ = nullptr;
  Close();
  connection_.reset();
}

absl::Duration ZooKeeperLink::NextDelay(absl::Duration* arrival) {
  const absl::Duration now = world_.scheduler.now();
  const absl::Duration longest = Fails(0.01) ? absl::Seconds(3) : absl::Milliseconds(3);
  *arrival = std::max(*arrival, now + world_.dice.Spread(absl::Microseconds(50), longest));
  return *arrival - now;
}

void ZooKeeperLink::OnLoop(absl::Duration delay, absl::AnyInvocable<void()> action) {
  if (loop_ == nullptr) return;
  loop_->Schedule(delay, [self = shared_from_this(), action = std::move(action)]() mutable {
    if (!self->closed_) action();
  });
}

void ZooKeeperLink::ToClient(absl::AnyInvocable<void()> action) {
  world_.scheduler.After(NextDelay(&client_arrival_),
                         [self = shared_from_this(), action = std::move(action)]() mutable {
                           if (!self->left_) action();
                         });
}

// --- From the client to the member ---

void ZooKeeperLink::Write(std::string bytes) {
  while (!bytes.empty()) {
    const size_t size = Fails(0.3) ? 1 + world_.dice.Below(bytes.size()) : bytes.size();
    ToMember([this, part = bytes.substr(0, size)] {
      unread_ += part;
      Feed();
    });
    bytes.erase(0, size);
  }
}

void ZooKeeperLink::Stall(absl::Duration time) {
  member_arrival_ = std::max(member_arrival_, world_.scheduler.now() + time);
}

void ZooKeeperLink::Leave() {
  left_ = true;
  if (!Fails(0.5))
    ToMember([this] {
      input_has_ended_ = true;
      Feed();
    });
}

void ZooKeeperLink::Feed() {
  if (!unread_.empty() && connection_->wants_input()) {
    last_input_ = world_.scheduler.now();
    connection_->OnInput(std::exchange(unread_, {}));
  }
  if (unread_.empty() && input_has_ended_) connection_->OnEndOfInput();
}

void ZooKeeperLink::ResumeInput() {
  OnLoop(absl::ZeroDuration(), [this] { Feed(); });
}

// --- From the member to the client ---

void ZooKeeperLink::Send(std::string* bytes) {
  const bool was_blocked = !unsent_.empty();
  if (!was_blocked && !Fails(0.05)) return Transmit(std::exchange(*bytes, {}), world_.scheduler.now());
  unsent_ += std::exchange(*bytes, {});
  if (was_blocked) return;
  unsent_since_ = world_.scheduler.now();
  OnLoop(world_.dice.Spread(absl::Microseconds(100), absl::Milliseconds(200)), [this] {
    Transmit(std::exchange(unsent_, {}), unsent_since_);
    connection_->OnSent();
  });
}

void ZooKeeperLink::Transmit(std::string bytes, absl::Duration sent) {
  const bool breaks = Fails(0.005);
  if (breaks) bytes.resize(world_.dice.Below(bytes.size()));
  ToClient([this, bytes = std::move(bytes), times = ZkFrameTimes{sent, last_input_}, breaks] {
    receiver_.on_bytes(bytes, times);
    if (breaks && !left_) receiver_.on_closed();
  });
}

void ZooKeeperLink::Close() {
  if (std::exchange(closed_, true)) return;
  unsent_.clear();
  if (!Fails(0.2)) ToClient([this] { receiver_.on_closed(); });
  // The connection may be the caller, so it is destroyed later.
  if (loop_ != nullptr) loop_->Post([self = shared_from_this()] { self->connection_.reset(); });
}

}  // namespace cairn::sim
