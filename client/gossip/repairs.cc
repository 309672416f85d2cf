#include "client/gossip/repairs.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::gossip {
namespace {

constexpr Millis kRepairInterval = kSecond;
// A single mismatch usually means that a rumour is on its way.
constexpr int kLastingMismatches = 2;
// The receiver's socket must hold a whole answer.
constexpr size_t kMostAnswerDatagrams = 48;
constexpr size_t kAnswerEntryBytes = kContentBytes - 32;

// Packs entries into as few messages as possible.
class AnswerBuilder {
 public:
  void Add(Entry entry) {
    if (bytes_ + BytesOf(entry) > kAnswerEntryBytes) {
      messages_.emplace_back();
      bytes_ = 0;
    }
    bytes_ += BytesOf(entry);
    *messages_.back().mutable_repair_answer()->add_entries() = std::move(entry);
  }
  std::vector<Message>& messages() { return messages_; }

 private:
  std::vector<Message> messages_{1};
  size_t bytes_ = 0;
};

}  // namespace

void Repairs::Start(const std::string& peer, uint32_t run, Millis now) {
  if (now < next_start_) return;
  next_start_ = now + kRepairInterval;
  mismatches_ = 0;
  ++number_;
  arrived_.clear();
  Ask(peer, run, /*in_return=*/false);
}

void Repairs::Ask(const std::string& peer, uint32_t run, bool in_return) {
  Message message;
  Repair& repair = *message.mutable_repair();
  repair.set_number(in_return ? 0 : number_);
  repair.set_in_return(in_return);
  repair.mutable_bucket_hashes()->Add(table_.bucket_hashes().begin(), table_.bucket_hashes().end());
  Entry own = EntryOf(table_.self(), /*with_record=*/true);
  if (message.ByteSizeLong() + BytesOf(own) > kContentBytes) own.clear_record();
  *message.add_rumours() = std::move(own);
  outbox_.Send(peer, run, std::move(message));
}

void Repairs::OnAck(const Message& message, Millis now) {
  const uint64_t hash = message.ack().table_hash();
  if (hash == 0) return;
  mismatches_ = hash == table_.hash() ? 0 : mismatches_ + 1;
  if (mismatches_ >= kLastingMismatches) Start(message.from(), message.from_run(), now);
}

void Repairs::OnRepair(const Message& message, bool ready, bool established) {
  const Repair& repair = message.repair();
  // Half of the room stays free for rumours and for other peers.
  const size_t room = std::min(kMostAnswerDatagrams, outbox_.Room() / 2);
  AnswerBuilder builder;
  bool complete = true;
  bool peer_may_know_more = false;
  const size_t first = random_.Below(kBuckets);
  for (size_t i = 0; i < kBuckets; ++i) {
    const size_t bucket = (first + i) % kBuckets;
    const uint64_t peer_hash = repair.bucket_hashes(static_cast<int>(bucket));
    if (peer_hash == table_.bucket_hashes()[bucket]) continue;
    peer_may_know_more |= peer_hash != 0;
    complete = complete && builder.messages().size() <= room;
    if (!complete) continue;
    for (const auto& [id, member] : table_.buckets()[bucket]) {
      if (member.IsLive() || peer_hash != 0) builder.Add(EntryOf(member, /*with_record=*/true));
    }
  }
  uint32_t index = 0;
  for (Message& part : builder.messages()) {
    RepairAnswer& answer = *part.mutable_repair_answer();
    answer.set_number(repair.number());
    answer.set_index(index++);
    answer.set_count(static_cast<uint32_t>(builder.messages().size()));
    answer.set_complete(complete);
    answer.set_ready(ready);
    answer.set_established(established);
    outbox_.Send(message.from(), message.from_run(), std::move(part));
  }
  if (peer_may_know_more && !repair.in_return()) Ask(message.from(), message.from_run(), /*in_return=*/true);
}

void Repairs::OnAnswer(const RepairAnswer& answer) {
  if (answer.number() == 0 || answer.number() != number_ || !answer.complete()) return;
  arrived_.insert(answer.index());
  if (arrived_.size() < answer.count()) return;
  has_completed_ = true;
  has_learnt_pool_ |= answer.ready();
  has_learnt_from_established_ |= answer.established();
}

}  // namespace cairn::gossip
