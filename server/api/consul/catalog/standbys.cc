#include "server/api/consul/catalog/standbys.h"

#include <map>
#include <string_view>

#include "common/instance/calls.h"
#include "common/instance/conventions.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

struct BestOfService {
  meaning::BestRank passing;
  meaning::BestRank healthy;
};

ConsulJson StandbyCheckOf(const HealthEntry& entry, const ConsulJson& json) {
  const v1::Instance& instance = *entry.instance;
  return {{"Node", NodeOf(instance)},
          {"CheckID", "_standby:" + ServiceIdOf(instance)},
          {"Name", "Standby"},
          {"Status", "critical"},
          {"Notes", ""},
          {"Output",
           "healthy, but gets no calls while an instance with a better priority or a weight is healthy"},
          {"ServiceID", ServiceIdOf(instance)},
          {"ServiceName", instance.service()},
          {"ServiceTags", json["Service"]["Tags"]},
          {"Type", "standby"},
          {"Definition", ConsulJson::object()},
          {"CreateIndex", instance.create_revision()},
          {"ModifyIndex", instance.mod_revision()}};
}

// Consul's clients get the weight for a warning, and apply it themselves.
meaning::Rank RankOfEntry(const HealthEntry& entry) {
  return meaning::Rank::Of(meaning::UsualWeightOf(*entry.instance), entry.instance->priority());
}

}  // namespace

void MarkConsulStandbys(std::vector<HealthEntry>& entries) {
  // One query can match several spellings of a name, and each has its own rights.
  std::map<std::string_view, BestOfService> services;
  for (const HealthEntry& entry : entries) {
    if (!entry.node_passes || !storage::IsHealthy(entry.instance->state())) continue;
    BestOfService& best = services[entry.instance->service()];
    const meaning::Rank rank = RankOfEntry(entry);
    best.healthy.Add(rank, entry.instance->held());
    if (entry.instance->state() == v1::INSTANCE_STATE_PASSING) best.passing.Add(rank, entry.instance->held());
  }
  for (HealthEntry& entry : entries) {
    if (!storage::IsHealthy(entry.instance->state())) continue;
    const BestOfService& best = services[entry.instance->service()];
    const bool passes = entry.instance->state() == v1::INSTANCE_STATE_PASSING;
    entry.is_standby =
        (passes ? best.passing : best.healthy).IsStandby(RankOfEntry(entry), entry.instance->held());
  }
}

bool HasOwnRank(const HealthEntry& entry) {
  return entry.is_standby ||
         (storage::IsHealthy(entry.instance->state()) && meaning::WeightOf(*entry.instance) == 0);
}

ConsulJson ShowRank(const HealthEntry& entry, ConsulJson json) {
  if (entry.is_standby) {
    json["Checks"].push_back(StandbyCheckOf(entry, json));
  } else {
    // Consul never has the weight 0, and nginx refuses a file with it.
    json["Service"]["Weights"]["Passing"] = 1;
  }
  return json;
}

}  // namespace cairn::server
