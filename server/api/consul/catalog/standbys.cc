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

ConsulJson StandbyCheckOf(const HealthEntry& entry) {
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
          {"ServiceTags", entry.json["Service"]["Tags"]},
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
    if (entry.is_standby) entry.json["Checks"].push_back(StandbyCheckOf(entry));
    // Consul never has this weight, and nginx refuses a file with it.
    if (meaning::WeightOf(*entry.instance) == 0 && !entry.is_standby)
      entry.json["Service"]["Weights"]["Passing"] = 1;
  }
}

}  // namespace cairn::server
