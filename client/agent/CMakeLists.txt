# `cairn agent`, which runs beside the services of a machine.
cairn_library(cairn_agent COLD
  SOURCES agent.cc agent_config.cc check_runner.cc command.cc connect_probes.cc
          file_swap.cc gossip_contacts.cc gossip_fallback.cc gossip_link.cc gossip_pool.cc gossip_record.cc
          grpc_probe.cc local_api.cc local_dns.cc local_http.cc local_mdns.cc local_services.cc network_config.cc
          pool_records.cc probe.cc registrations.cc rendered_file.cc rendered_files.cc template_keys.cc
          template_services.cc template_text.cc watched_services.cc yaml_section.cc
  LINK cairn_dns_records cairn_formats cairn_gossip cairn_log cairn_mdns cairn_names cairn_probe cairn_terminal
       PkgConfig::CTEMPLATE)
cairn_library(cairn_agent_command UNOPTIMISED SOURCES agent_command.cc LINK cairn_agent)
