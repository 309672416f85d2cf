#include "client/gossip/outbox.h"

#include <algorithm>

namespace cairn::gossip {

void Outbox::Refill(Millis now) {
  budget_ = std::min(kRate, budget_ + (now - filled_at_) * (kRate / kSecond));
  filled_at_ = now;
}

size_t Outbox::Room() const {
  return static_cast<size_t>(std::max<int64_t>(0, budget_ - kProbeReserve)) / kDatagramBytes;
}

void Outbox::Send(const std::string& to, uint32_t run, Message message) {
  message.set_from(table_.self().id);
  message.set_from_run(table_.self().run);
  message.set_to_run(run);
  const auto bytes = static_cast<int64_t>(message.ByteSizeLong() + kSealBytes);
  const bool is_probe =
      message.has_ping() || message.has_ack() || message.has_ping_for() || message.has_nack();
  if (budget_ - bytes < (is_probe ? 0 : kProbeReserve)) return;
  budget_ -= bytes;
  waiting_.push_back({to, std::move(message)});
}

void Outbox::TellAbout(const Member& member, uint32_t run) {
  Message message;
  *message.add_rumours() = EntryOf(member, /*with_record=*/false);
  // The receiver may believe that this agent is dead, too.
  *message.add_rumours() = EntryOf(table_.self(), /*with_record=*/false);
  Send(member.id, run, std::move(message));
}

}  // namespace cairn::gossip
