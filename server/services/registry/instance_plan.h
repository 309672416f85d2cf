// What one request does to instances. An API writes the plan, and Registry::Change carries it out.
//
// Thread safety: a value.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_PLAN_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_PLAN_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/registry.pb.h"

namespace cairn::server {

struct InstanceStep {
  enum class Kind : uint8_t {
    kRegister,
    kRemove,
    kDrain,
    kEndDrain,
    kSetState,
    kSetStateForHost,
    kReport,
    kEdit
  };

  Kind kind;
  // Its generation is the one that the planner has seen. With 0, a registration needs a free id, and another
  // step takes any generation. kRegister has the program's fields without an edit, kEdit has
  // CatalogInstance::whole() with its changes, and the others have only the names.
  v1::Instance instance;
  v1::InstanceState state = v1::INSTANCE_STATE_UNSPECIFIED;  // for the steps that set or report one
  std::string note = {};
  internal::Relation relation = internal::RELATION_AMENDS;  // for kRegister
};

struct InstancePlan {
  // `named` is an Instance or an InstanceId. Clear its generation if an earlier step registers it.
  template <typename Named>
  void Add(InstanceStep::Kind kind, const Named& named, v1::InstanceState state = {}, std::string note = {}) {
    v1::Instance& instance = steps.emplace_back(InstanceStep{kind, {}, state, std::move(note)}).instance;
    instance.set_namespace_(named.namespace_());
    instance.set_service(named.service());
    instance.set_id(named.id());
    instance.set_generation(named.generation());
  }

  bool has_older_members =
      false;  // For the planner: the level is below 15, so origins and relations are dropped.
  internal::Origin origin = internal::ORIGIN_CAIRN;
  std::vector<InstanceStep> steps;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_INSTANCE_PLAN_H_
