// The replicated leases and the keys attached to each.
//
// Thread safety: none.
// Invariants:    a record is attached to a lease exactly while its newest version is live and names the
// lease.
#ifndef CAIRN_STORAGE_MVCC_LEASE_TABLE_H_
#define CAIRN_STORAGE_MVCC_LEASE_TABLE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "storage/mvcc/key_record.h"

namespace cairn::storage {

struct Lease {
  int64_t granted_ttl_s = 0;
  int64_t remaining_ttl_s = 0;  // 0 = full
  absl::flat_hash_set<const KeyRecord*> keys;
  uint64_t key_bytes = 0;  // of `keys`
};

class LeaseTable {
 public:
  Lease* Find(int64_t id) {
    auto it = leases_.find(id);
    return it == leases_.end() ? nullptr : &it->second;
  }
  const Lease* Find(int64_t id) const { return const_cast<LeaseTable*>(this)->Find(id); }
  // Whether a client may attach a key to it: 0 is none, the store's own are not there for clients.
  bool MayAttach(int64_t id) const { return id == 0 || (id > 0 && Find(id) != nullptr); }
  Lease* Grant(int64_t id, int64_t ttl_s);
  void SetRemaining(int64_t id, int64_t remaining_ttl_s);
  void Remove(int64_t id);

  // The key's lease goes from `from` to `to`; 0 = none.
  void Move(const KeyRecord* record, int64_t from, int64_t to);
  void DetachAll() {
    for (auto& [id, lease] : leases_) lease.keys = decltype(lease.keys)();
  }

  std::vector<std::string> SortedKeys(int64_t id, Space space) const;
  const std::map<int64_t, Lease>& all() const {
    return leases_;
  }  // the store's own first: their ids are negative
  size_t client_leases() const { return client_leases_; }
  // Covers the ids and times of all leases. It does not depend on the order of changes.
  uint64_t checksum() const { return checksum_; }

 private:
  std::map<int64_t, Lease> leases_;
  size_t client_leases_ = 0;
  uint64_t checksum_ = 0;
};

// How a lease stands in the engine's lease family.
std::string EncodeLeaseKey(int64_t id);
std::string EncodeLease(const Lease& lease);
absl::Status DecodeLease(std::string_view key, std::string_view value, int64_t* id, Lease* lease);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_LEASE_TABLE_H_
