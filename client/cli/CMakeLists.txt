# Readers and writers of configuration files.
cairn_library(cairn_cli_files
  SOURCES config_documents.cc line_files.cc replace_file.cc
  LINK cairn_terminal yaml-cpp)

# The coefficients of `cairn plan`, from the measurements in docs/.
set(capacity_file ${CMAKE_SOURCE_DIR}/docs/capacity.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${capacity_file})
file(READ ${capacity_file} capacity_json)
string(JSON capacity_model GET "${capacity_json}" model)
string(JSON capacity_began GET "${capacity_json}" began)
string(JSON capacity_cpu_error GET "${capacity_json}" off_by "cpu_us, held_out")
configure_file(capacity_data.h.in ${CMAKE_BINARY_DIR}/client/cli/capacity_data.h @ONLY)

# The commands that talk to a cluster.
cairn_library(cairn_cli
  SOURCES capacity.cc cluster_commands.cc cluster_view.cc completion.cc config_arguments.cc config_changes.cc
          config_diff.cc config_files.cc config_releases.cc config_text.cc doctor.cc doctor_command.cc
          key_arguments.cc maintenance_commands.cc plan_command.cc rollout_syntax.cc snapshot_command.cc
          snapshot_file.cc txn_command.cc txn_syntax.cc txn_tokens.cc
  SEPARATE config_reads.cc config_rollout.cc config_watch.cc key_commands.cc lease_commands.cc member_commands.cc
           service_changes.cc service_commands.cc watch_command.cc
  LINK cairn_cli_files cairn_offline OpenSSL::Crypto)
