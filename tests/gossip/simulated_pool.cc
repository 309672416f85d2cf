#include "tests/gossip/simulated_pool.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/check.h"

namespace cairn::gossip {
namespace {

constexpr size_t kSocketDatagrams = 200;
constexpr uint64_t kWallClockAtZero = 1'800'000'000'000;
// About one instance with a name and an address.
constexpr size_t kUsualRecordBytes = 60;

}  // namespace

SimulatedPool::SimulatedPool(int size, uint64_t seed) : random_(seed), agents_(size) {
  for (int agent = 0; agent < size; ++agent) {
    by_id_[IdOf(agent)] = agent;
    agents_[agent].record = IdOf(agent);
    agents_[agent].record.resize(kUsualRecordBytes, '.');
  }
}

std::string SimulatedPool::IdOf(int agent) {
  return absl::StrCat("10.0.", agent / 250, ".", agent % 250 + 1, ":7380");
}

void SimulatedPool::Start(int agent, std::optional<uint64_t> clock) {
  Agent& own = agents_[agent];
  own.node = std::make_unique<Node>(
      NodeOptions{IdOf(agent), random_.Next(), clock.value_or(kWallClockAtZero + now_), own.record}, now_);
  own.paused_until = 0;
  own.socket.clear();
  own.bytes_in_second = 0;
  std::vector<std::string> join = {IdOf(0), IdOf(1), IdOf(2)};
  join.resize(std::min(join.size(), agents_.size()));
  own.node->SetJoin(std::move(join));
}

bool SimulatedPool::StartAll(Millis time) {
  for (int agent = 0; agent < size(); ++agent) {
    Start(agent);
    Run(time / size());
  }
  return RunUntil(3 * kMinute, [this] { return TablesAgree(); }, kSecond).has_value();
}

void SimulatedPool::Leave(int agent) {
  agents_[agent].node->Leave(now_);
  Flush(agent);
  Run(kLeaveTime);
  Crash(agent);
}

void SimulatedPool::Move(int agent, int to) {
  std::swap(agents_[agent], agents_[to]);
  agents_[to].node->Move(IdOf(to), now_);
  Flush(to);
}

void SimulatedPool::StartWithMemory(int agent) {
  Start(agent);
  Remembered others{.ids = {}, .peer_count = agents_.size() - 1};
  for (int other = 0; other < size(); ++other) others.ids.push_back(IdOf(other));
  agents_[agent].node->SetJoin({});
  agents_[agent].node->Remember(std::move(others));
}

void SimulatedPool::SetRecord(int agent, std::string record) {
  Agent& own = agents_[agent];
  own.record = std::move(record);
  if (own.node == nullptr) return;
  own.node->SetRecord(own.record, now_);
  Flush(agent);
}

void SimulatedPool::Run(Millis time) {
  for (Millis i = 0; i < time; ++i) Step();
}

std::optional<Millis> SimulatedPool::RunUntil(Millis limit, const std::function<bool()>& done, Millis every) {
  for (Millis time = 0; time <= limit; time += every) {
    if (done()) return time;
    Run(every);
  }
  return std::nullopt;
}

void SimulatedPool::Step() {
  ++now_;
  if (auto arriving = flights_.extract(now_)) {
    for (Flight& flight : arriving.mapped()) Deliver(std::move(flight));
  }
  for (auto agent = static_cast<int>(now_ % kTickInterval); agent < size(); agent += kTickInterval) {
    Agent& own = agents_[agent];
    if (own.node == nullptr || now_ < own.paused_until) continue;
    // The timer comes first, which is the worse order after a pause.
    own.node->Tick(now_);
    for (const Message& message : std::exchange(own.socket, {})) own.node->Receive(message, now_);
    Flush(agent);
  }
}

void SimulatedPool::Deliver(Flight flight) {
  Agent& own = agents_[flight.to];
  if (own.node == nullptr) return;
  if (now_ < own.paused_until) {
    if (own.socket.size() < kSocketDatagrams) own.socket.push_back(std::move(flight.message));
    return;
  }
  own.node->Receive(flight.message, now_);
  Flush(flight.to);
}

void SimulatedPool::Flush(int agent) {
  Agent& own = agents_[agent];
  if (std::exchange(own.second, now_ / kSecond) != now_ / kSecond) own.bytes_in_second = 0;
  for (Outgoing& outgoing : own.node->TakeOutgoing()) {
    const size_t bytes = outgoing.message.ByteSizeLong() + kSealBytes;
    sent_bytes_ += bytes;
    own.bytes_in_second += static_cast<int64_t>(bytes);
    CAIRN_CHECK(bytes <= kDatagramBytes);
    CAIRN_CHECK(own.bytes_in_second <= kMostBytesInASecond);
    const int to = by_id_.at(outgoing.to);
    if ((agent < faults.partition_at) != (to < faults.partition_at) ||
        faults.one_way_cuts.contains({agent, to}) || random_.Fraction() < faults.loss) {
      continue;
    }
    const auto arrival = [this] {
      return now_ + 1 + static_cast<Millis>(random_.Below(faults.longest_delay));
    };
    if (random_.Fraction() < faults.duplicates) flights_[arrival()].push_back({to, outgoing.message});
    flights_[arrival()].push_back({to, std::move(outgoing.message)});
  }
  for (const std::string& id : own.node->TakeChanged()) {
    const Member* member = on_change ? own.node->table().Find(id) : nullptr;
    if (member != nullptr) on_change(agent, by_id_.at(id), *member);
  }
}

int SimulatedPool::running() const {
  return static_cast<int>(
      std::ranges::count_if(agents_, [](const Agent& agent) { return agent.node != nullptr; }));
}

bool SimulatedPool::TablesAgree() const {
  const auto peers = static_cast<size_t>(running() - 1);
  const auto looks_complete = [peers](const Agent& agent) {
    return agent.node == nullptr || (agent.node->ready() && agent.node->table().peer_count() == peers);
  };
  if (!std::ranges::all_of(agents_, looks_complete)) return false;
  for (int subject = 0; subject < size(); ++subject) {
    if (!IsRunning(subject)) continue;
    const Claim claim = node(subject).table().self().claim();
    const auto is_current = [&](const Member& member) {
      return member.claim() == claim && member.record != nullptr && *member.record == agents_[subject].record;
    };
    if (CountSeeing(subject, is_current) != running()) return false;
  }
  return true;
}

int SimulatedPool::CountSeeing(int subject, const std::function<bool(const Member&)>& test) const {
  const std::string id = IdOf(subject);
  return static_cast<int>(std::ranges::count_if(agents_, [&](const Agent& agent) {
    const Member* member = agent.node == nullptr ? nullptr : agent.node->table().Find(id);
    return member != nullptr && test(*member);
  }));
}

int SimulatedPool::CountSeeing(int subject, State state) const {
  return CountSeeing(subject, [state](const Member& member) { return member.state == state; });
}

}  // namespace cairn::gossip
