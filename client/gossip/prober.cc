#include "client/gossip/prober.h"

#include <algorithm>
#include <utility>

namespace cairn::gossip {
namespace {

constexpr Millis kProbeInterval = kSecond;
constexpr Millis kPingTimeout = 500;
constexpr Millis kNackAfter = 300;
constexpr Millis kRelayTime = 2 * kSecond;
constexpr int kHelpers = 3;
constexpr int kMostSlowness = 7;
constexpr size_t kMostRelays = 256;
// Numbers below this take two bytes in a message.
constexpr uint32_t kPingNumbers = 1 << 14;

}  // namespace

Prober::Prober(Table& table, Outbox& outbox, Rumours& rumours, balance::Random& random, Millis now)
    : table_(table),
      outbox_(outbox),
      rumours_(rumours),
      random_(random),
      next_probe_(now + static_cast<Millis>(random.Below(kProbeInterval))) {}

const Member* Prober::Tick(Millis now) {
  TickRelays(now);
  if (probe_ && probe_->ask_others_at && now >= *probe_->ask_others_at) AskOthers(&*probe_);
  if (now < next_probe_) return nullptr;
  const Member* failed = probe_ ? EndProbe(*probe_) : nullptr;
  probe_.reset();
  // Rounding to the tick would otherwise lengthen each interval.
  next_probe_ = std::max(next_probe_, now - kTickInterval) + kProbeInterval * (slowness_ + 1);
  if (const Member* target = table_.NextToProbe()) {
    const uint32_t number = NextNumber();
    probe_ = Probe{target->id, target->version, number, now + kPingTimeout};
    SendPing(target->id, target->run, number);
  }
  return failed;
}

const Member* Prober::EndProbe(const Probe& probe) {
  AddSlowness(probe.missing_nacks);
  const Member* target = table_.Find(probe.target);
  // A new version proves that the target was alive meanwhile.
  return target != nullptr && target->IsLive() && target->version == probe.version ? target : nullptr;
}

void Prober::AskOthers(Probe* probe) {
  probe->ask_others_at.reset();
  const Member* target = table_.Find(probe->target);
  if (target == nullptr) return;
  SendPing(target->id, target->run, probe->number);
  for (const Member* helper : table_.RandomPeers(2 * size_t{kHelpers}, random_)) {
    if (helper == target || helper->state != ALIVE || probe->missing_nacks == kHelpers) continue;
    Message message;
    message.mutable_ping_for()->set_number(probe->number);
    message.mutable_ping_for()->set_target(target->id);
    message.mutable_ping_for()->set_target_run(target->run);
    outbox_.Send(*helper, std::move(message));
    ++probe->missing_nacks;
  }
}

void Prober::SendPing(const std::string& target, uint32_t run, uint32_t number) {
  Message message;
  message.mutable_ping()->set_number(number);
  if (const Member* member = table_.Find(target); member != nullptr && member->state == SUSPECT) {
    *message.add_rumours() = EntryOf(*member, /*with_record=*/false);
  }
  rumours_.AddTo(&message);
  outbox_.Send(target, run, std::move(message));
}

void Prober::OnPing(const Message& message) {
  Message answer;
  answer.mutable_ack()->set_number(message.ping().number());
  answer.mutable_ack()->set_table_hash(table_.hash());
  rumours_.AddTo(&answer);
  outbox_.Send(message.from(), message.from_run(), std::move(answer));
}

void Prober::OnPingFor(const Message& message, Millis now) {
  if (relays_.size() >= kMostRelays) return;
  const uint32_t number = NextNumber();
  relays_[number] = {message.from(), message.from_run(), message.ping_for().number(), now};
  SendPing(message.ping_for().target(), message.ping_for().target_run(), number);
}

void Prober::OnAck(const Ack& ack) {
  if (probe_ && probe_->number == ack.number()) {
    probe_.reset();
    AddSlowness(-1);
  } else if (const auto relay = relays_.extract(ack.number())) {
    Message message;
    message.mutable_ack()->set_number(relay.mapped().asker_number);
    outbox_.Send(relay.mapped().asker, relay.mapped().asker_run, std::move(message));
  }
}

void Prober::OnNack(const Nack& nack) {
  if (probe_ && probe_->number == nack.number() && probe_->missing_nacks > 0) --probe_->missing_nacks;
}

void Prober::TickRelays(Millis now) {
  std::erase_if(relays_, [now](const auto& relay) { return now - relay.second.started > kRelayTime; });
  for (auto& [number, relay] : relays_) {
    if (relay.nacked || now - relay.started < kNackAfter) continue;
    relay.nacked = true;
    Message message;
    message.mutable_nack()->set_number(relay.asker_number);
    outbox_.Send(relay.asker, relay.asker_run, std::move(message));
  }
}

void Prober::AddSlowness(int change) { slowness_ = std::clamp(slowness_ + change, 0, kMostSlowness); }

uint32_t Prober::NextNumber() {
  number_ = (number_ + 1) % kPingNumbers;
  return number_;
}

}  // namespace cairn::gossip
