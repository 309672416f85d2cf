// How one host speaks to cairn's registry, or to etcd.
//
// Thread safety: none.
#ifndef CAIRN_BENCHMARKS_LOAD_FLEET_DIALECT_H_
#define CAIRN_BENCHMARKS_LOAD_FLEET_DIALECT_H_

#include <functional>
#include <memory>
#include <vector>

#include "benchmarks/load/channel.h"
#include "benchmarks/load/fleet/checker.h"

namespace cairn::load::fleet {

// What all hosts share.
struct World {
  Layout layout;
  uint32_t ttl_s = 0;
  std::vector<uint16_t> page_ports = {};  // by zone; empty if the instances have a TTL
  Checker checker{layout};
  std::vector<uint64_t> releases = std::vector<uint64_t>(layout.hosts);  // the newest that each host has
  Clock::time_point last_release_at = {};                                // when a host last got a new one
  Clock::duration longest_connect_lag = {};

  void OnRelease(uint32_t host, uint64_t release) {
    if (release <= releases[host]) return;
    releases[host] = release;
    last_release_at = Clock::now();
  }
};

class Dialect {
 public:
  using Instances = std::vector<InstanceId>;
  // `unknown` has the instances of a heartbeat that must be registered again.
  using Done = std::function<void(bool is_ok, const Instances& unknown)>;

  virtual ~Dialect() = default;

  // Later calls use this channel. Resumes the watches of the service and of the configuration there.
  virtual void Attach(Channel& channel, const std::function<void()>& on_broken) = 0;
  // `on_each` gets the instances that have succeeded, so that a retry leaves them out.
  virtual void Register(Instances instances, std::function<void(InstanceId)> on_each, Done done) = 0;
  virtual void Deregister(InstanceId instance, Done done) = 0;
  // At most one is under way on a channel.
  virtual void Heartbeat(const Instances& instances, Done done) = 0;
  // Releases are numbered from 1.
  virtual void Publish(uint64_t release, Done done) = 0;
};

std::unique_ptr<Dialect> CairnDialect(World& world, uint32_t host);
std::unique_ptr<Dialect> EtcdDialect(World& world, uint32_t host);

}  // namespace cairn::load::fleet

#endif  // CAIRN_BENCHMARKS_LOAD_FLEET_DIALECT_H_
