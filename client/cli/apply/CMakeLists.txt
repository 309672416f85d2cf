# `cairn apply` and `cairn export`: read a folder, read the cluster, plan, check, write.
cairn_library(cairn_cli_apply COLD
  SOURCES apply_command.cc cluster_state.cc commits.cc config_plan.cc content.cc counter.cc export_command.cc
          file_parts.cc first_releases.cc folder_files.cc folder_reader.cc folder_writer.cc ownership.cc plan_check.cc plan_run.cc
          plan_text.cc revocations.cc rights.cc rights_plan.cc rights_reader.cc
  LINK cairn_agent_settings cairn_cli_config cairn_cli_keys cairn_cli_security cairn_offline OpenSSL::Crypto)
