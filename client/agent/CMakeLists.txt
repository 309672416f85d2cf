# `cairn agent`, which runs beside the services of a machine.
cairn_library(cairn_agent COLD
  SOURCES agent.cc agent_command.cc agent_config.cc check_runner.cc command.cc connect_probes.cc
          file_swap.cc grpc_probe.cc local_api.cc local_http.cc local_services.cc probe.cc rendered_file.cc
          rendered_files.cc template_keys.cc template_services.cc template_text.cc watched_services.cc yaml_section.cc
  LINK cairn_log cairn_names cairn_terminal cairn_probe PkgConfig::CTEMPLATE cairn_formats)
