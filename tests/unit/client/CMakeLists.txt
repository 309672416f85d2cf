cairn_test(client_test
  SOURCES
    bridge/plan_test.cc
    cli/plan/capacity_test.cc
    cairn/cli_test.cc
    cairn/command_groups_test.cc
    cli/completion_test.cc
    cli/doctor/doctor_test.cc
    endpoint_test.cc
    error_test.cc
    failover_test.cc
    terminal/json_test.cc
    login_test.cc
    cli/cluster/member_commands_test.cc
    offline/recovery_test.cc
    cli/service/service_commands_test.cc
    cli/backup/copies_test.cc
    cli/backup/snapshot_command_test.cc
    terminal/text_test.cc
    cli/keys/txn_syntax_test.cc
    cli/upgrade/upgrade_commands_test.cc
  LINK cairn_commands
  LABELS unit)

# What has threads of its own.
cairn_test(client_services_test SOURCES balancer_test.cc config_follower_test.cc instance_set_test.cc registry_test.cc
           LINK cairn_client LABELS unit threads)
if(CAIRN_SANITIZE MATCHES thread)
  set_tests_properties(tsan_client_services_test PROPERTIES
    ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan_suppressions.txt)
endif()

# What reads files of strangers.
cairn_test(client_documents_test
  SOURCES cli/config/config_documents_test.cc
  LINK cairn_cli_config_files
  LABELS unit sanitized)

# These tests replace fsync and close, so they need a program of their own.
unset(cairn_test_unit)
cairn_test(client_files_test
  SOURCES durable_file_test.cc ${unit}/common/escapes_test.cc ${unit}/common/file_test.cc
          ${unit}/common/held_directory_test.cc ${unit}/common/saved_text_test.cc ${unit}/common/utf8_test.cc
          cli/replace_file_test.cc
  LINK cairn_durable_file cairn_replace_file
  LABELS unit sanitized)
