cairn_test(client_test
  SOURCES
    capacity_test.cc
    cli_test.cc
    completion_test.cc
    doctor_test.cc
    endpoint_test.cc
    error_test.cc
    failover_test.cc
    json_test.cc
    login_test.cc
    member_commands_test.cc
    recovery_test.cc
    service_commands_test.cc
    snapshot_command_test.cc
    text_test.cc
    txn_syntax_test.cc
    upgrade_commands_test.cc
  LINK cairn_commands
  LABELS unit)

# What has threads of its own.
cairn_test(client_services_test SOURCES balancer_test.cc config_follower_test.cc registry_test.cc LINK cairn_client LABELS unit threads)
if(CAIRN_SANITIZE MATCHES thread)
  set_tests_properties(tsan_client_services_test PROPERTIES
    ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan_suppressions.txt)
endif()

# What reads files of strangers.
cairn_test(client_documents_test SOURCES config_documents_test.cc durable_file_test.cc replace_file_test.cc LINK cairn_cli_files LABELS unit sanitized)
