#include "client/gossip/table.h"

#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <numeric>

namespace cairn::gossip {
namespace {

size_t BucketOf(const std::string& id) { return HashOf(id) % kBuckets; }

// A suspicion does not change the hash, because it soon ends in a new version or in death.
uint64_t HashOfMember(const Member& member) {
  if (!member.IsLive()) return 0;
  using balance::Mix;
  return Mix(Mix(Mix(HashOf(member.id) ^ member.version) ^ member.run) ^ member.digest);
}

}  // namespace

uint64_t HashOf(std::string_view bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

Claim ClaimOf(const Entry& entry) {
  return {entry.version(), entry.state(), entry.run(), entry.digest(), entry.size()};
}

Entry EntryOf(const Member& member, bool with_record) {
  Entry entry;
  entry.set_agent(member.id);
  entry.set_version(member.version);
  entry.set_state(member.state);
  entry.set_run(member.run);
  entry.set_digest(member.digest);
  entry.set_size(member.size);
  if (with_record && member.IsLive() && member.HasCurrentRecord() && member.size <= kInlineRecordBytes) {
    entry.set_record(*member.record);
  }
  return entry;
}

Table::Table(const std::string& own_id, const Claim& own_claim, uint64_t seed) : seed_(seed) {
  self_ = Put(own_id, own_claim, 0);
  peers_.clear();
}

const Member* Table::Find(const std::string& id) const {
  const Bucket& bucket = buckets_[BucketOf(id)];
  const auto found = bucket.find(id);
  return found == bucket.end() ? nullptr : &found->second;
}

const Member* Table::Put(const std::string& id, const Claim& claim, Millis now) {
  if (size_ == kMostAgents && Find(id) == nullptr && !MakeRoom()) return nullptr;
  const size_t bucket = BucketOf(id);
  const auto [place, is_new] = buckets_[bucket].try_emplace(id);
  Member& member = place->second;
  const bool was_live = !is_new && member.IsLive();
  if (is_new) {
    member.id = id;
    ++size_;
  } else {
    hashes_[bucket] ^= HashOfMember(member);
  }
  if (member.state == ALIVE) member.lost_at = now;
  static_cast<Claim&>(member) = claim;
  hashes_[bucket] ^= HashOfMember(member);
  if (&member != self_ && was_live != member.IsLive()) {
    const uint64_t rank = balance::Mix(HashOf(id) ^ seed_);
    if (was_live) {
      peers_.erase(std::find(FirstPeerFrom(rank), peers_.end(), RankedPeer(rank, &member)));
    } else {
      peers_.emplace(FirstPeerFrom(rank), rank, &member);
    }
  }
  changed_.insert(id);
  return &member;
}

void Table::SetRecord(const Member& member, std::string record) {
  Member& own = buckets_[BucketOf(member.id)].at(member.id);
  own.record = std::make_shared<const std::string>(std::move(record));
  own.record_digest = own.digest;
  changed_.insert(own.id);
}

void Table::MoveSelf(const std::string& id, Millis now) {
  const Member old = *self_;
  Claim claim = old.claim();
  ++claim.version;
  claim.state = LEFT;
  Put(old.id, claim, now);
  self_ = nullptr;
  // Another agent may have had the address.
  if (const Member* earlier = Find(id)) claim.version = std::max(claim.version, earlier->version + 1);
  // Put finds room, because it may forget the old id. It takes no member that has left for a peer.
  self_ = Put(id, claim, now);
  claim.state = ALIVE;
  Put(id, claim, now);
  SetRecord(*self_, *old.record);
}

bool Table::MakeRoom() {
  const Member* oldest = nullptr;
  ForEach([&](const Member& member) {
    if (member.IsLive() || &member == self_) return;
    if (oldest == nullptr || member.lost_at < oldest->lost_at) oldest = &member;
  });
  if (oldest == nullptr) return false;
  Forget(std::string(oldest->id));
  return true;
}

void Table::ForgetLostBefore(Millis time) {
  std::vector<std::string> old;
  ForEach([&](const Member& member) {
    if (!member.IsLive() && member.lost_at < time && &member != self_) old.push_back(member.id);
  });
  for (const std::string& id : old) Forget(id);
}

void Table::Forget(const std::string& id) {
  buckets_[BucketOf(id)].erase(id);
  --size_;
  changed_.insert(id);
}

std::vector<Table::RankedPeer>::iterator Table::FirstPeerFrom(uint64_t rank) {
  return std::ranges::lower_bound(peers_, rank, {}, &RankedPeer::first);
}

std::vector<const Member*> Table::RandomPeers(size_t count, balance::Random& random) const {
  std::vector<const Member*> chosen;
  while (chosen.size() < std::min(count, peers_.size())) {
    const Member* peer = peers_[random.Below(peers_.size())].second;
    if (std::ranges::find(chosen, peer) == chosen.end()) chosen.push_back(peer);
  }
  return chosen;
}

const Member* Table::NextToProbe() {
  if (peers_.empty()) return nullptr;
  auto next = FirstPeerFrom(probed_rank_ + 1);
  if (next == peers_.end()) next = peers_.begin();
  probed_rank_ = next->first;
  return next->second;
}

uint64_t Table::hash() const {
  return std::accumulate(hashes_.begin(), hashes_.end(), uint64_t{0}, std::bit_xor<>());
}

}  // namespace cairn::gossip
