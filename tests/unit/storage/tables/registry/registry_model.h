// What the registry promises, as naively as can be: one struct an instance, no leases but a counter. Written
// from the API's words, not from the rules' code.
#ifndef CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_MODEL_H_
#define CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_MODEL_H_

#include <cstdint>
#include <map>
#include <string>

#include "proto/cairn/v1/registry.pb.h"
#include "proto/errors.h"
#include "proto/internal/registry.pb.h"

namespace cairn::storage {

class RegistryModel {
 public:
  struct Instance {
    cairn::v1::Instance said;  // by its owner
    cairn::v1::InstanceState reported = cairn::v1::INSTANCE_STATE_PASSING;
    cairn::v1::InstanceState by_hand = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
    bool draining = false;
    bool expired = false;
    std::string note;
    int64_t generation = 0;
    int64_t created = 0;
    int64_t changed = 0;
    bool quiet = false;      // its TTL has run out and come back: the state does not follow it
    bool kept_back = false;  // … and is now as if `expired` were the opposite
    uint64_t lease = 0;      // a number for each lease it was ever given; 0 = permanent
  };

  // `revision`: of this change, if it is one. *changed says whether.
  ClientError Apply(const cairn::internal::RegistryCommand& command, int64_t revision, bool* changed);
  // The lease ends, if it is still the instance's. False: no change.
  bool Expire(const std::string& id, uint64_t lease, int64_t revision);

  // By id.
  const std::map<std::string, Instance>& all() const { return instances_; }
  size_t leases() const;  // of instances and quiet times
  size_t quiet_times() const;
  static cairn::v1::Instance Shown(const Instance& instance);

 private:
  void GrantLease(Instance* instance) { instance->lease = ++last_lease_; }

  std::map<std::string, Instance> instances_;
  uint64_t last_lease_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_MODEL_H_
