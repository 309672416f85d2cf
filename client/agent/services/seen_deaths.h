// The instances that gossip has shown to fail or vanish, until the registry has had the time to notice that
// too.
//
// A cached list knows nothing of deaths during an outage, and afterwards the registry gives every instance a
// new TTL. So the agent keeps these deaths, also on disk, and tells them to agents that start during the
// outage.
//
// Thread safety: none. It borrows the pool and the log.

#ifndef CAIRN_CLIENT_AGENT_SERVICES_SEEN_DEATHS_H_
#define CAIRN_CLIENT_AGENT_SERVICES_SEEN_DEATHS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "client/agent/pool/gossip_pool.h"
#include "client/agent/shared/agent_log.h"
#include "client/gossip/limits.h"

namespace cairn::agent {

class SeenDeaths {
 public:
  // Nothing survives a restart if `snapshot_dir` is empty.
  SeenDeaths(const GossipPool& pool, AgentLog& log, const std::string& snapshot_dir, gossip::Millis now);

  // Call it several times a second.
  void Tick(bool registry_is_away, gossip::Millis now);
  // Believes what other agents have said about these instances during an outage. What they say at other times
  // does not count, because every holder of the key can announce deaths.
  void Adopt(const client::InstanceSet& cached, const client::InstanceSet& gossiped, bool is_away);

  // Returns `listed` with the dead instances as critical, or nullopt if it shows none of them as healthy. A
  // current list of the registry is corrected only for the deaths that an outage has hidden from it.
  std::optional<client::InstanceSet> Correct(const client::InstanceSet& listed, bool is_current) const;

  // Rises whenever Correct may give another result.
  uint64_t version() const { return version_; }
  // The deaths that this agent should put into its record.
  std::vector<uint64_t> announced() const { return {announced_.begin(), announced_.end()}; }

 private:
  struct Death {
    uint32_t ttl_s = 0;
    gossip::Millis noted_at = 0;
    bool met_outage = false;
    bool is_stored = false;  // It belongs into the file.
  };

  void Load();
  void Save();
  void ComparePool();
  void Compare(const client::ServiceState* before, const client::ServiceState& after);
  void Add(const v1::Instance& instance, bool met_outage);
  void Forget();
  void ChooseAnnounced();

  const GossipPool& pool_;
  AgentLog& log_;
  const std::string path_;
  std::map<uint64_t, Death> deaths_;  // by a hash of the instance's names and address
  std::map<WatchConfig, std::shared_ptr<const client::ServiceState>> seen_;
  std::set<uint64_t> announced_;
  std::set<uint64_t>
      heard_;  // from others. An agent without a cache gets its first list only after the outage.
  std::mt19937_64 random_{std::random_device{}()};
  std::string saved_;
  uint64_t pool_version_ = 0;
  uint64_t version_ = 0;
  gossip::Millis now_;
  gossip::Millis away_at_;  // when the registry was last away, or the start
  gossip::Millis next_round_ = 0;
  gossip::Millis saved_at_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SERVICES_SEEN_DEATHS_H_
