# The routes that read services, checks, nodes and the cluster.
cairn_library(cairn_consul_catalog WARM
  SOURCES agent_reads.cc catalog_reads.cc consul_acl.cc consul_events.cc consul_filter.cc
          consul_reads.cc consul_status.cc entry_list.cc filter_samples.cc health_reads.cc instance_snapshot.cc
          node_checks.cc read_view.cc shown_checks.cc standbys.cc
  LINK cairn_consul_shared re2::re2)
