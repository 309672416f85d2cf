#include "client/gossip/record_pulls.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::gossip {
namespace {

constexpr size_t kMostRunningPulls = 8;
constexpr Millis kPullTimeout = 300;
// Parts are sent together, so one that is this late is lost.
constexpr Millis kPartTimeout = 50;
// After these attempts the pull makes room for a waiting one.
constexpr int kPullAttempts = 6;

size_t PartsOf(size_t bytes) { return (bytes + kPartBytes - 1) / kPartBytes; }

static_assert(kMostRecordBytes / kPartBytes < 31, "Pull.parts has one bit for each part");

}  // namespace

void RecordPulls::Want(const Member& member, const std::string& source, bool spread) {
  if (const auto found = running_.find(member.id); found != running_.end()) {
    spread |= found->second.wish.spread;
    found->second.wish.spread = spread;
    if (found->second.digest == member.digest) return;
    running_.erase(found);
  }
  Wish& wish = waiting_[member.id];
  wish = {source, wish.spread || spread};
}

const Member* RecordPulls::Lacking(const std::string& id) const {
  const Member* member = table_.Find(id);
  return member != nullptr && member->IsLive() && !member->HasCurrentRecord() ? member : nullptr;
}

void RecordPulls::StartWaiting() {
  while (!waiting_.empty() && running_.size() < kMostRunningPulls) {
    auto next = waiting_.upper_bound(last_started_);
    if (next == waiting_.end()) next = waiting_.begin();
    last_started_ = next->first;
    if (const Member* member = Lacking(next->first)) {
      running_[member->id] = {std::move(next->second), member->digest, std::string(member->size, '\0'),
                              (1U << PartsOf(member->size)) - 1};
    }
    waiting_.erase(next);
  }
}

void RecordPulls::Advance(Millis now) {
  StartWaiting();
  for (auto each = running_.begin(); each != running_.end();) {
    Running& pull = each->second;
    const Member* member = Lacking(each->first);
    const bool is_due = now >= pull.ask_at;
    if (member == nullptr || (is_due && pull.attempts >= kPullAttempts && !waiting_.empty())) {
      if (member != nullptr) waiting_.emplace(each->first, std::move(pull.wish));
      each = running_.erase(each);
      continue;
    }
    if (is_due) {
      Ask(*member, &pull);
      pull.ask_at = now + kPullTimeout;
    }
    ++each;
  }
}

// Asks the source, and then random peers and the owner in turn. The owner alone could not serve all agents.
void RecordPulls::Ask(const Member& member, Running* pull) {
  const Member* peer = nullptr;
  if (pull->attempts == 0) peer = table_.Find(pull->wish.source);
  if (pull->attempts % 2 == 1) peer = table_.RandomPeers(1, random_).front();
  ++pull->attempts;
  Message message;
  message.mutable_pull()->set_agent(member.id);
  message.mutable_pull()->set_digest(pull->digest);
  message.mutable_pull()->set_parts(pull->missing_parts);
  outbox_.Send(peer != nullptr ? *peer : member, std::move(message));
}

void RecordPulls::OnPull(const Message& message) {
  const Pull& pull = message.pull();
  const Member* member = table_.Find(pull.agent());
  if (member == nullptr || member->record == nullptr || member->record_digest != pull.digest()) return;
  for (uint32_t index = 0; index < PartsOf(member->record->size()); ++index) {
    if ((pull.parts() >> index & 1) == 0) continue;
    Message answer;
    Part& part = *answer.mutable_part();
    part.set_agent(member->id);
    part.set_digest(pull.digest());
    part.set_index(index);
    part.set_data(member->record->substr(index * kPartBytes, kPartBytes));
    outbox_.Send(message.from(), message.from_run(), std::move(answer));
  }
}

void RecordPulls::OnPart(const Message& message, Millis now) {
  const Part& part = message.part();
  const auto found = running_.find(part.agent());
  if (found == running_.end() || found->second.digest != part.digest()) return;
  Running& pull = found->second;
  const size_t offset = size_t{part.index()} * kPartBytes;
  if (offset >= pull.record.size() ||
      part.data().size() != std::min(kPartBytes, pull.record.size() - offset)) {
    return;
  }
  pull.record.replace(offset, part.data().size(), part.data());
  pull.missing_parts &= ~(1U << part.index());
  if (pull.missing_parts != 0) {
    // The sender has the record, so it is asked for the rest.
    pull.wish.source = message.from();
    pull.attempts = 0;
    pull.ask_at = now + kPartTimeout;
    return;
  }
  if (HashOf(pull.record) != pull.digest) {
    pull.missing_parts = (1U << PartsOf(pull.record.size())) - 1;
    pull.attempts = 1;
    return;
  }
  if (const Member* member = Lacking(part.agent()); member != nullptr && member->digest == pull.digest) {
    table_.SetRecord(*member, std::move(pull.record));
    if (pull.wish.spread) rumours_.Spread(member->id, /*with_record=*/true);
  }
  running_.erase(found);
}

}  // namespace cairn::gossip
