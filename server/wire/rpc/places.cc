#include "server/wire/rpc/places.h"

#include <algorithm>
#include <tuple>

#include "server/wire/rpc/connection.h"

namespace cairn::rpc {
namespace {

// Clients connect again at once when they lose a connection, and pause only when a new one fails. Without
// this interval, leaked clients would replace each other without an end.
constexpr auto kGuestReplacementInterval = std::chrono::milliseconds(50);
constexpr auto kTurnedAwayFor = std::chrono::seconds(1);
constexpr int kVictimsCompared = 64;

}  // namespace

bool Places::TakeFreePlace(Connection& connection) {
  if (placed_.size() >= options_.max_connections) return false;
  Remove(connection);
  placed_.emplace(&connection, holders_.Add(connection.origin().address));
  connection.set_has_place(true);
  return true;
}

void Places::OnAccepted(Connection& connection) {
  if (TakeFreePlace(connection)) return;
  arrivals_.push_back(&connection);
  if (arrivals_.size() > kMaxArrivals) Evict(*arrivals_.front());
}

void Places::FailNextConnectionOf(Connection& connection) {
  failures_.push_back({connection.origin().address, std::chrono::steady_clock::now() + kTurnedAwayFor});
}

bool Places::MustFail(Connection& connection) {
  while (!failures_.empty() && failures_.front().until < std::chrono::steady_clock::now())
    failures_.pop_front();
  const auto found = std::ranges::find(failures_, connection.origin().address, &Failure::address);
  if (found == failures_.end()) return false;
  failures_.erase(found);
  return true;
}

bool Places::OnHttp2(Connection& connection) {
  if (MustFail(connection)) return false;
  if (connection.has_place() || TakeFreePlace(connection)) return true;
  Remove(connection);
  const auto now = std::chrono::steady_clock::now();
  absl::erase_if(turned_away_at_,
                 [now](const auto& network) { return now - network.second > kTurnedAwayFor; });
  const bool has_no_room = guests_.size() >= kMaxGuests;
  const bool must_wait = turned_away_at_.contains(NetworkOf(connection.origin().address)) ||
                         (has_no_room && now - guest_replaced_at_ < kGuestReplacementInterval);
  if (must_wait && !OutranksLargestHolder(connection)) {
    CountRefusal();
    return false;
  }
  if (has_no_room) {
    guest_replaced_at_ = now;
    const auto idle = std::ranges::find(guests_, size_t{0}, &Connection::calls);
    Evict(idle == guests_.end() ? *guests_.front() : **idle);
  }
  guests_.push_back(&connection);
  return true;
}

bool Places::Claim(Connection& connection) {
  if (TakeFreePlace(connection)) return true;
  if (!OutranksLargestHolder(connection)) {
    turned_away_at_[NetworkOf(connection.origin().address)] = std::chrono::steady_clock::now();
    CountRefusal();
    return false;
  }
  Evict(VictimOfLargestHolder());
  return TakeFreePlace(connection);
}

void Places::Remove(Connection& connection) {
  if (!connection.has_place()) {
    std::erase(arrivals_, &connection);
    std::erase(guests_, &connection);
    return;
  }
  holders_.Remove(placed_.extract(&connection).mapped());
  connection.set_has_place(false);
}

// The two must not change roles by the exchange.
bool Places::OutranksLargestHolder(Connection& connection) const {
  return !placed_.empty() && holders_.CountOf(connection.origin().address) + 1 < holders_.largest().second;
}

// Prefers a connection without calls, and then the one that has been silent longest.
Connection& Places::VictimOfLargestHolder() const {
  const auto rank = [](const Connection* one) { return std::tuple(one->calls() != 0, one->last_read()); };
  Connection* victim = nullptr;
  int compared = 0;
  for (const auto& [connection, holder] : placed_) {
    if (holder != &holders_.largest()) continue;
    if (victim == nullptr || rank(connection) < rank(victim)) victim = connection;
    if (++compared == kVictimsCompared) break;
  }
  return *victim;
}

void Places::Evict(Connection& connection) {
  CountRefusal();
  Remove(connection);
  connection.Cut("this member has too many connections: use another one");
}

void Places::CountRefusal() {
  ++stats_.connections_refused;
  if (options_.on_full != nullptr && !placed_.empty()) options_.on_full(holders_.DescribeLargest());
}

}  // namespace cairn::rpc
