# Real processes, seen from outside. Python with pytest; the faults under load are a program of their own.
set(python /usr/bin/python3)

# `ctest -j` runs tests side by side, but only one cluster that is under load all the time (RESOURCE_LOCK load, also in
# tests/differential). Those begin early (COST), so that the many others, which mostly wait, run beside them.

# integration_test(NAME FILE [TIMEOUT seconds]): one file of pytest cases. `--server` and CAIRN_SERVER name another program.
function(integration_test name file)
  cmake_parse_arguments(ARG "" "TIMEOUT" "" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 180)
  endif()
  add_test(NAME integration_${name}
    COMMAND ${python} -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  set_tests_properties(integration_${name} PROPERTIES LABELS integration TIMEOUT ${ARG_TIMEOUT}
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

# faults_test(NAME SECONDS argument...): see faults.py. A seed of its own each time, printed.
function(faults_test name seconds)
  add_test(NAME integration_faults_${name}
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/faults.py --seconds ${seconds} ${ARGN})
  math(EXPR timeout "${seconds} + 180")
  set_tests_properties(integration_faults_${name} PROPERTIES LABELS integration TIMEOUT ${timeout} RESOURCE_LOCK load COST 500
    SKIP_RETURN_CODE 77 ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

integration_test(readme test_readme.py)
set_property(TEST integration_readme APPEND PROPERTY LABELS quick)
integration_test(history test_history.py)
faults_test(three_members 50 --members 3)
faults_test(five_members 50 --members 5)
faults_test(one_member 30 --members 1)
faults_test(paused_leader 45 --members 3 --faults pause)
faults_test(network 50 --members 3 --faults network)
faults_test(network_of_five 60 --members 5 --faults network)
faults_test(disk 45 --members 3 --faults disk)
faults_test(replace 60 --members 3 --faults replace)
set_property(TEST integration_faults_five_members integration_faults_one_member integration_faults_paused_leader
                  integration_faults_network_of_five APPEND PROPERTY LABELS long)
integration_test(hostile_client_port test_hostile_client_port.py TIMEOUT 400)
integration_test(hostile_messages test_hostile_messages.py TIMEOUT 300)
integration_test(http test_http.py TIMEOUT 300)
integration_test(kv_http test_kv_http.py)
integration_test(v2_keys test_v2_keys.py)
integration_test(hostile_peer_port test_hostile_peer_port.py TIMEOUT 300)
integration_test(snapshots test_snapshots.py TIMEOUT 300)
integration_test(start test_start.py)
integration_test(etcd_start_lines test_etcd_start_lines.py)
integration_test(locks test_locks.py)
integration_test(membership test_membership.py TIMEOUT 240)
integration_test(older_copies test_older_copies.py)
integration_test(lifecycle test_lifecycle.py TIMEOUT 240)
integration_test(recover test_recover.py TIMEOUT 120)
cairn_program(differ SOURCES differ.cc LINK cairn_memory_engines)
set_target_properties(differ PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
integration_test(integrity test_integrity.py TIMEOUT 120)
integration_test(quorum test_quorum.py TIMEOUT 300)
integration_test(registry test_registry.py TIMEOUT 240)
integration_test(config test_config.py TIMEOUT 240)
integration_test(config_cli test_config_cli.py TIMEOUT 240)
integration_test(configuration_page test_config_page.py)
integration_test(config_http test_config_http.py)
integration_test(full_disk test_full_disk.py)
integration_test(quota test_quota.py)
add_library(failing_syncs MODULE failing_syncs.cc) # preloaded by test_failed_sync.py
set_target_properties(failing_syncs PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
integration_test(failed_sync test_failed_sync.py)
integration_test(cli test_cli.py)
integration_test(health_checks test_health_checks.py TIMEOUT 300)
integration_test(service test_service.py)
integration_test(operations test_operations.py TIMEOUT 300)
integration_test(upgrade test_upgrade.py TIMEOUT 600)
set_property(TEST integration_upgrade APPEND PROPERTY LABELS levels)
set_tests_properties(integration_upgrade PROPERTIES COST 100) # It waits for over a minute, so it starts early.
integration_test(paused_leader test_paused_leader.py)
integration_test(registry_page test_registry_page.py)
integration_test(agent test_agent.py)
integration_test(agent_files test_agent_files.py)
integration_test(dns test_dns.py)
integration_test(names test_names.py)
integration_test(doors test_doors.py)
integration_test(silent_clients test_silent_clients.py)
# These tests wait for about a minute each, so they start early.
set_tests_properties(integration_silent_clients integration_health_checks integration_hostile_peer_port
                     PROPERTIES COST 100)
integration_test(cut_off test_cut_off.py)
add_library(real_timers MODULE real_timers.cc) # preloaded by test_clocks.py
set_target_properties(real_timers PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
integration_test(clocks test_clocks.py)
cairn_test(integration_balancer SOURCES balancer_test.cc LINK cairn_client cairn_test_cluster
  DEFINITIONS CAIRN_UNDER_TEST="${CAIRN_UNDER_TEST}" LABELS integration)
