# The services that Consul's clients and files have registered on this host, and their checks.
cairn_library(cairn_agent_host COLD
  SOURCES definition_files.cc disk_work.cc host_checks.cc list_file.cc list_rules.cc ttl_reports.cc
  LINK cairn_agent_checks cairn_consul_agent_messages nlohmann_json::nlohmann_json)
