// What one agent knows of all agents, itself included.
//
// Thread safety: none. A Member stays at its address until the table forgets it.

#ifndef CAIRN_CLIENT_GOSSIP_TABLE_H_
#define CAIRN_CLIENT_GOSSIP_TABLE_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/gossip/limits.h"
#include "common/balance/random.h"
#include "proto/internal/gossip.pb.h"

namespace cairn::gossip {

// The part of an entry that all agents must agree on. The greater claim wins.
struct Claim {
  uint64_t version = 0;
  State state = ALIVE;
  uint32_t run = 0;
  uint64_t digest = 0;
  uint32_t size = 0;

  auto operator<=>(const Claim&) const = default;
};

struct Member : Claim {
  std::string id;
  // The newest record that has arrived whole, or nullptr. It is older than `digest` during a pull.
  std::shared_ptr<const std::string> record;
  uint64_t record_digest = 0;
  // When the member stopped being ALIVE.
  Millis lost_at = 0;

  const Claim& claim() const { return *this; }
  bool IsLive() const { return state == ALIVE || state == SUSPECT; }
  bool HasCurrentRecord() const { return record != nullptr && record_digest == digest; }
};

uint64_t HashOf(std::string_view bytes);
Claim ClaimOf(const Entry& entry);
// `with_record` adds the record if it is current and fits into a datagram.
Entry EntryOf(const Member& member, bool with_record);

class Table {
 public:
  using Bucket = std::map<std::string, Member>;

  // `seed` decides the order of probes.
  Table(const std::string& own_id, const Claim& own_claim, uint64_t seed);

  const Member& self() const { return *self_; }
  const Member* Find(const std::string& id) const;

  // Adds or changes a member. Returns nullptr if the table is full of live members.
  const Member* Put(const std::string& id, const Claim& claim, Millis now);
  // The caller has checked `record` against the member's digest.
  void SetRecord(const Member& member, std::string record);
  void ForgetLostBefore(Millis time);
  // Gives this agent another id. The old one stays as a member that has left.
  void MoveSelf(const std::string& id, Millis now);

  // Peers are the live members other than this agent.
  size_t peer_count() const { return peers_.size(); }
  // Returns up to `count` different peers.
  std::vector<const Member*> RandomPeers(size_t count, balance::Random& random) const;
  // Goes round all peers in an order of this table's own. Returns nullptr if there is no peer.
  const Member* NextToProbe();

  // The hashes cover only live members, because agents forget the others at different times.
  uint64_t hash() const;
  const std::array<uint64_t, kBuckets>& bucket_hashes() const { return hashes_; }
  const std::array<Bucket, kBuckets>& buckets() const { return buckets_; }

  template <typename Visitor>
  void ForEach(const Visitor& visit) const {
    for (const Bucket& bucket : buckets_) {
      for (const auto& [id, member] : bucket) visit(member);
    }
  }

  // Returns the ids of the members that were added, changed or forgotten since the last call.
  std::set<std::string> TakeChanged() { return std::exchange(changed_, {}); }

 private:
  using RankedPeer = std::pair<uint64_t, const Member*>;

  bool MakeRoom();
  void Forget(const std::string& id);
  std::vector<RankedPeer>::iterator FirstPeerFrom(uint64_t rank);

  const uint64_t seed_;
  std::array<Bucket, kBuckets> buckets_;
  std::array<uint64_t, kBuckets> hashes_{};
  size_t size_ = 0;
  const Member* self_ = nullptr;
  std::vector<RankedPeer> peers_;  // sorted by rank
  uint64_t probed_rank_ = 0;
  std::set<std::string> changed_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_TABLE_H_
