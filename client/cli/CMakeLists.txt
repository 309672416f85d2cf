# The coefficients of `cairn plan`, from the measurements in docs/.
set(capacity_file ${PROJECT_SOURCE_DIR}/docs/capacity.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${capacity_file})
file(READ ${capacity_file} capacity_json)
string(JSON capacity_model GET "${capacity_json}" model)
string(JSON capacity_began GET "${capacity_json}" began)
string(JSON capacity_cpu_error GET "${capacity_json}" off_by "cpu_us, held_out")
configure_file(capacity_data.h.in ${PROJECT_BINARY_DIR}/client/cli/capacity_data.h @ONLY)

# The commands that talk to a cluster.
cairn_library(cairn_cli COLD
  SOURCES capacity.cc cluster_commands.cc cluster_view.cc completion.cc config_arguments.cc config_changes.cc
          config_files.cc config_reads.cc config_releases.cc config_rollout.cc config_watch.cc doctor.cc
          doctor_command.cc key_arguments.cc key_commands.cc lease_commands.cc maintenance_commands.cc
          member_commands.cc plan_command.cc save_backup.cc service_changes.cc service_commands.cc
          snapshot_command.cc snapshot_file.cc txn_command.cc txn_syntax.cc txn_tokens.cc upgrade_commands.cc
          upgrade_finish.cc upgrade_status.cc upgrade_view.cc upgrade_wait.cc watch_command.cc
  LINK cairn_cli_files cairn_doctor cairn_offline OpenSSL::Crypto)

# Readers and printers of configurations. They need no gRPC, which keeps their sanitizer build small.
set(cairn_precompiled messages)
cairn_library(cairn_cli_files COLD
  SOURCES config_diff.cc config_documents.cc config_text.cc line_files.cc replace_file.cc rollout_syntax.cc
          tree_files.cc
  LINK cairn_durable_file cairn_text cairn_formats)
