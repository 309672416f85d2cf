# The reader of the agent's file.
cairn_library(cairn_agent_settings COLD
  SOURCES agent_config.cc network_config.cc yaml_section.cc
  LINK cairn_agent_files cairn_formats PkgConfig::XXHASH)
