#include "server/services/config/config_metrics.h"

#include <utility>

namespace cairn::server {

void AddConfigMetrics(const ConfigStats& stats, MetricFamilies* out) {
  out->Gauge("cairn_config_ready", "Whether this member has read its catalog of configurations: 1 is yes.",
             stats.ready ? 1 : 0);
  out->Gauge("cairn_config_namespaces", "Namespaces of dynamic configuration.", stats.namespaces);
  out->Gauge("cairn_config_rollouts", "Rollouts that are under way.", stats.rollouts);
  out->Gauge("cairn_config_rollouts_waiting",
             "Rollouts that should advance by themselves, are not paused, and cannot advance at present.",
             stats.rollout_troubles.waiting);
  out->Gauge("cairn_config_rollout_lost_clients", "Lost clients of the rollouts that are under way.",
             stats.rollout_troubles.lost_clients);
  out->Gauge("cairn_config_rollout_unhealthy_instances",
             "Instances that have turned unhealthy in the rollouts that are under way.",
             stats.rollout_troubles.unhealthy_instances);
  out->Gauge("cairn_config_protections", "Protections that demand a review or a bake.", stats.protections);
  out->Gauge("cairn_config_last_emergency_timestamp_seconds",
             "When somebody last overrode a protection, in seconds since 1970; 0 if nobody has.",
             stats.last_emergency_ms / 1000);
  out->Gauge("cairn_config_secret_keys_missing",
             "Keys that this member lacks, and that secrets of current, pinned or rolling releases need.",
             stats.missing_secret_keys);
  out->Counter("cairn_config_gets_total", "Configurations asked of this member.", stats.gets);
  out->Counter("cairn_config_publications_total",
               "Releases published, or found unchanged, by way of this member.", stats.publications);
  out->Counter("cairn_config_publications_refused_total",
               "Publications refused: a newer release, a document, a schema, a rollout under way.",
               stats.refused_publications);
  out->Counter("cairn_config_guard_aborts_total",
               "Rollouts whose guard this member, as leader, found broken.", stats.guard_aborts);
  out->Gauge("cairn_config_watches", "Watches of configurations on this member.", stats.watches.watches);
  out->Gauge("cairn_config_watches_behind", "Watches whose clients take no more for now.",
             stats.watches.behind);
  out->Counter("cairn_config_watch_responses_made_total", "Responses encoded for watches, each once.",
               stats.watches.responses_made);
  out->Counter("cairn_config_watch_responses_sent_total", "Responses sent to watches.",
               stats.watches.responses_sent);
  out->Counter("cairn_config_watch_full_states_total", "Watches that were sent a full state.",
               stats.watches.full_states_sent);
  out->Counter("cairn_config_reports_total", "Reports of clients that watch on this member.",
               stats.watches.reports);
  out->Counter("cairn_config_rejections_total", "Reports at this member that reject a release.",
               stats.watches.rejections);
  const v1::ConfigClientCounts& clients = stats.clients;
  for (const auto& [state, count] :
       {std::pair("running", clients.running()), std::pair("lagging", clients.lagging()),
        std::pair("rejecting", clients.rejecting()), std::pair("silent", clients.silent()),
        std::pair("in_rollout", clients.in_rollout()),
        std::pair("left_after_rejecting", clients.left_after_rejecting())}) {
    out->Gauge("cairn_config_clients",
               "Clients of this member, by how they fare with the current release of their configuration.",
               count, {{"state", state}});
  }
}

}  // namespace cairn::server
