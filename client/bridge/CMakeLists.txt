# Copies instances between cairn and Consul or Eureka, for `cairn migrate bridge`.
unset(cairn_unit) # It parses megabytes of JSON, so the program takes its templates before those of the commands.
cairn_library(cairn_bridge WARM
  SOURCES bridge.cc consul_entries.cc consul_keys.cc consul_reader.cc consul_registry.cc consul_rights.cc
          consul_watch.cc eureka_peers.cc eureka_registry.cc key_plan.cc listing.cc markers.cc plan.cc refusals.cc
          servers.cc
  LINK cairn_client cairn_compression cairn_http_client nlohmann_json::nlohmann_json OpenSSL::Crypto)
