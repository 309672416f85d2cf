#include "client/gossip/rumours.h"

#include <algorithm>
#include <cmath>
#include <vector>

namespace cairn::gossip {
namespace {

constexpr Millis kRoundInterval = 200;
constexpr size_t kPeersInRound = 3;
// Used when the rumours do not fit into one datagram, as after a partition.
constexpr size_t kPeersInBusyRound = 12;

int TimesToSend(size_t agents) {
  return 4 * static_cast<int>(std::ceil(std::log10(static_cast<double>(agents + 1))));
}

}  // namespace

void Rumours::Spread(const std::string& id, bool with_record, const std::string& accuser) {
  const auto [place, is_new] = places_.try_emplace(id);
  if (!is_new) with_record |= queue_.extract(place->second).mapped().with_record;
  place->second = {0, --newest_};
  queue_.emplace(place->second, Rumour{id, with_record, accuser});
}

void Rumours::AddTo(Message* message) {
  if (queue_.empty()) return;
  size_t bytes = message->ByteSizeLong();
  std::vector<decltype(queue_)::node_type> taken;
  while (!queue_.empty()) {
    const Rumour& rumour = queue_.begin()->second;
    if (const Member* member = table_.Find(rumour.id)) {
      Entry entry = EntryOf(*member, rumour.with_record);
      if (member->state == SUSPECT) entry.set_accuser(rumour.accuser);
      bytes += BytesOf(entry);
      if (bytes > kContentBytes) break;
      *message->add_rumours() = std::move(entry);
    }
    taken.push_back(queue_.extract(queue_.begin()));
  }
  const int limit = TimesToSend(table_.peer_count() + 1);
  for (auto& node : taken) {
    if (++node.key().first >= limit) {
      places_.erase(node.mapped().id);
    } else {
      places_[node.mapped().id] = node.key();
      queue_.insert(std::move(node));
    }
  }
}

void Rumours::SendRound(Millis now) {
  if (queue_.empty() || now < next_round_ || table_.peer_count() == 0) return;
  next_round_ = now + kRoundInterval;
  size_t sent = 0;
  for (const Member* peer : table_.RandomPeers(std::min(kPeersInBusyRound, outbox_.Room()), random_)) {
    Message message;
    AddTo(&message);
    const auto added = static_cast<size_t>(message.rumours_size());
    if (added == 0) return;
    outbox_.Send(*peer, std::move(message));
    if (++sent >= kPeersInRound && queue_.size() <= added) return;
  }
}

}  // namespace cairn::gossip
