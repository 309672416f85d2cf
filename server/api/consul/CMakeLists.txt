# Consul's HTTP API.
set(cairn_unit discovery)
cairn_protocol(cairn_consul WARM
  SOURCES protocol.cc catalog_reads.cc catalog_registration.cc catalog_request.cc consul_events.cc external_checks.cc
          filter_samples.cc health_reads.cc node_record.cc shown_checks.cc unserved_routes.cc
          answer_cache.cc consul_agent.cc consul_filter.cc consul_instance.cc consul_kv.cc consul_query.cc
          consul_reads.cc consul_registration.cc consul_sessions.cc consul_status.cc consul_store.cc key_json.cc
          node_checks.cc store_reads.cc consul_acl.cc consul_rights.cc instance_rights.cc
          check_definition.cc known_fields.cc consul_checks.cc consul_txn.cc session_request.cc consul_json.cc
          instance_snapshot.cc surplus_query.cc callers.cc quorum_watch.cc lock_findings.cc service_findings.cc
          doubled_slashes.cc
  LINK cairn_http cairn_registry re2::re2 PkgConfig::XXHASH)
