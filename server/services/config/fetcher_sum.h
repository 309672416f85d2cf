// Adds up what the members say of the addresses that only fetch. An address may have asked several members.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_FETCHER_SUM_H_
#define CAIRN_SERVER_SERVICES_CONFIG_FETCHER_SUM_H_

#include <cstdint>
#include <map>
#include <string>

#include "proto/internal/config.pb.h"

namespace cairn::server {

class FetcherSum {
 public:
  void Add(const internal::ConfigTotals& totals);

  bool empty() const;  // Those that have left do not count.
  bool HasAny() const { return !by_hash_.empty(); }
  bool Has(uint64_t hash) const { return by_hash_.contains(hash); }
  bool HasInstance() const;
  bool HasApplications() const;
  uint32_t Awaited() const;  // They are selected, and have not fetched the target yet.
  const std::map<uint64_t, internal::ConfigFetcher>& by_hash() const { return by_hash_; }
  v1::RolloutFetchers Shown() const;
  // For the start of a rollout. Call it only if there are fetchers.
  std::string Warning(const v1::RolloutGuard& guard) const;
  // Returns why the other canaries do not speak for the fetchers, or "".
  std::string MissingEvidence(uint32_t canaries) const;
  // Notes who runs the target, because a member forgets that in a restart, and a fetcher does not come back.
  void Remember(internal::ConfigRolloutProgress* progress) const;

 private:
  std::map<uint64_t, internal::ConfigFetcher> by_hash_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_FETCHER_SUM_H_
