# Rollouts: each member's records of its clients' runs, and the leader's guard. docs/internals/architecture.md shows the flow.
cairn_library(cairn_config_rollout WARM
  SOURCES canaries.cc desk.cc fetchers.cc instance_search.cc pilot.cc places.cc plan.cc run.cc runs.cc
          stored_guard.cc verdict.cc
  LINK cairn_config_metric_guard)
