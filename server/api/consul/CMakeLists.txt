# Consul's HTTP API.
set(cairn_unit discovery)
cairn_protocol(cairn_consul WARM
  SOURCES agent_reads.cc agent_registrations.cc answer_cache.cc bridge_findings.cc callers.cc catalog_reads.cc
          catalog_registration.cc catalog_request.cc check_definition.cc check_reports.cc consul_acl.cc
          consul_checks.cc consul_door.cc consul_events.cc consul_filter.cc consul_instance.cc consul_json.cc
          consul_kv.cc consul_query.cc consul_reads.cc consul_sessions.cc consul_status.cc consul_store.cc
          consul_txn.cc doubled_slashes.cc host_binding.cc host_renewal.cc
          external_checks.cc field_review.cc filter_samples.cc health_reads.cc instance_changes.cc instance_rights.cc
          instance_snapshot.cc key_json.cc known_fields.cc lock_findings.cc maintenance.cc node_checks.cc
          node_lookup.cc node_record.cc protocol.cc quorum_watch.cc read_view.cc service_findings.cc
          session_request.cc shown_checks.cc standbys.cc store_reads.cc surplus_query.cc unserved_routes.cc
  LINK cairn_http cairn_registry re2::re2 PkgConfig::XXHASH)
