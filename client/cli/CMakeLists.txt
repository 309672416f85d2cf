# The coefficients of `cairn plan`, from the measurements in docs/.
set(capacity_file ${PROJECT_SOURCE_DIR}/docs/capacity.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${capacity_file})
file(READ ${capacity_file} capacity_json)
string(JSON capacity_model GET "${capacity_json}" model)
string(JSON capacity_began GET "${capacity_json}" began)
string(JSON capacity_cpu_error GET "${capacity_json}" off_by "cpu_us, held_out")
configure_file(plan/capacity_data.h.in ${PROJECT_BINARY_DIR}/client/cli/plan/capacity_data.h @ONLY)

# The commands that talk to a cluster.
cairn_library(cairn_cli COLD
  SOURCES plan/capacity.cc cluster/cluster_commands.cc cluster/cluster_view.cc completion.cc
          config/config_arguments.cc config/config_changes.cc config/config_files.cc config/config_reads.cc
          config/config_releases.cc config/config_rollout.cc config/config_watch.cc doctor/doctor.cc
          doctor/doctor_command.cc cluster/knock.cc keys/key_arguments.cc keys/key_commands.cc keys/lease_commands.cc
          cluster/maintenance_commands.cc cluster/member_commands.cc plan/plan_command.cc backup/save_backup.cc
          service/service_changes.cc service/service_commands.cc backup/snapshot_command.cc backup/snapshot_file.cc
          keys/txn_command.cc keys/txn_syntax.cc keys/txn_tokens.cc upgrade/upgrade_commands.cc
          upgrade/upgrade_finish.cc upgrade/upgrade_status.cc upgrade/upgrade_view.cc upgrade/upgrade_wait.cc
          keys/watch_command.cc backup/backup_command.cc backup/backup_run.cc backup/copy_log.cc backup/keep_bases.cc
          backup/log_call.cc backup/send_reports.cc config/large_edits.cc config/spring_import.cc doctor/xds_findings.cc
          cluster/shrink_command.cc config/config_reencrypt.cc doctor/config_findings.cc
  LINK cairn_cli_files cairn_doctor cairn_offline OpenSSL::Crypto)

# Readers and printers of configurations. They need no gRPC, which keeps their sanitizer build small.
set(cairn_precompiled messages)
cairn_library(cairn_cli_files COLD
  SOURCES config/config_diff.cc config/config_documents.cc config/config_text.cc replace_file.cc
          config/rollout_syntax.cc config/spring_folder.cc
  LINK cairn_text cairn_formats)
