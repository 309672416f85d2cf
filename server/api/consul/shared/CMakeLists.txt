# What all routes of Consul's API use: requests, callers, and how nodes, services and checks are stored.
cairn_library(cairn_consul_shared WARM
  SOURCES blocking_query.cc callers.cc check_definition.cc consul_checks.cc consul_instance.cc consul_json.cc
          consul_query.cc external_checks.cc host_agent.cc host_binding.cc instance_rights.cc known_fields.cc
          node_lookup.cc node_record.cc quorum_watch.cc session_request.cc
  LINK cairn_api_shared cairn_consul_agent_messages cairn_http cairn_registry OpenSSL::Crypto PkgConfig::XXHASH)
