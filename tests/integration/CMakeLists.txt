# Real processes, seen from outside. Each file FOLDER/test_NAME.py is the test integration_FOLDER_NAME. The files of a
# folder in `whole_folders` share members, so they are the one test integration_FOLDER.
set(python /usr/bin/python3)
set(whole_folders etcd_files eureka instances spring_config xds zookeeper)

# integration_test(NAME PATH [ONLY expression] [TIMEOUT seconds] [LABELS label...] [ENVIRONMENT name=value...]).
# ONLY selects cases, as pytest's -k does. `--server` and CAIRN_SERVER name another program.
function(integration_test name path)
  cmake_parse_arguments(ARG "" "ONLY;TIMEOUT" "LABELS;ENVIRONMENT" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 900) # It only ends a test that hangs, also on a slow machine.
  endif()
  add_test(NAME integration_${name} COMMAND ${time_limit} ${ARG_TIMEOUT} ${python} -m pytest -q -p no:cacheprovider
                                            ${CMAKE_CURRENT_SOURCE_DIR}/${path})
  set_property(TEST integration_${name} PROPERTY LABELS integration ${ARG_LABELS})
  set_property(TEST integration_${name} PROPERTY ENVIRONMENT CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}
                                                 PYTHONDONTWRITEBYTECODE=1 ${ARG_ENVIRONMENT})
  if(ARG_ONLY)
    select_cases(${name} "${ARG_ONLY}")
  endif()
endfunction()

function(select_cases name expression)
  set_property(TEST integration_${name} APPEND PROPERTY ENVIRONMENT "PYTEST_ADDOPTS=-k '${expression}'")
endfunction()

# split_off(FOLDER FILE argument...): makes one file of a whole folder a test of its own. It takes the arguments of
# integration_test.
function(split_off folder file)
  name_of(${folder}/${file} name)
  integration_test(${name} ${folder}/${file} ${ARGN})
  set_property(TEST integration_${folder} APPEND PROPERTY ENVIRONMENT_MODIFICATION
               "PYTEST_ADDOPTS=string_append: '--ignore=${CMAKE_CURRENT_SOURCE_DIR}/${folder}/${file}'")
endfunction()

function(name_of path result)
  string(REGEX REPLACE "/test_(.*)\\.py$" "_\\1" name ${path})
  set(${result} ${name} PARENT_SCOPE)
endfunction()

file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */test_*.py)
list(JOIN whole_folders "|" pattern)
list(FILTER files EXCLUDE REGEX "^(${pattern})/")
list(REMOVE_ITEM files storage/test_churn.py)
foreach(path IN LISTS files whole_folders)
  name_of(${path} name)
  integration_test(${name} ${path})
endforeach()

set_property(TEST integration_manual_readme APPEND PROPERTY LABELS quick)
set_property(TEST integration_cluster_newest_release integration_cluster_upgrade
                  integration_cluster_upgrade_holds APPEND PROPERTY LABELS levels)
set_tests_properties(integration_access_auth_differential integration_apis_etcd_habits integration_apis_json_gateway
                     integration_cluster_client_urls PROPERTIES FIXTURES_REQUIRED reference)
# These mostly wait, for a minute or more, so they start early.
set_tests_properties(integration_access_neighbours integration_cluster_upgrade integration_hostile_hostile_peer_port
                     integration_hostile_silent_clients integration_registry_health_checks
                     integration_storage_continuous_backup PROPERTIES COST 100)
# Only one cluster at a time is under a steady load. tests/differential takes this lock too.
set_tests_properties(integration_access_neighbours PROPERTIES RESOURCE_LOCK load)

# --- The first tier. Its tests need no root, no port of ./run, and only `deploy/install-dependencies.sh first`. ---

set_property(TEST integration_access_auth integration_apis_kv_http integration_manual_readme
                  integration_manual_rollout_pages integration_manual_tutorial integration_registry_dns
                  integration_registry_registry APPEND PROPERTY LABELS first)
split_off(eureka test_eureka_lists.py LABELS first)
split_off(spring_config test_spring_sources.py LABELS first)
split_off(xds test_debian_grpcio.py LABELS first)
split_off(zookeeper test_kazoo.py LABELS first)

# --- Cases that run only in ./test --all ---

select_cases(agent_mdns "not avahi")
integration_test(agent_mdns_avahi agent/test_mdns.py ONLY avahi LABELS packages)
split_off(xds test_envoy.py LABELS packages)
set_property(TEST integration_events_paging APPEND PROPERTY LABELS packages)
split_off(zookeeper test_import_of_debian.py LABELS packages)
integration_test(storage_churn storage/test_churn.py TIMEOUT 2400 LABELS long)
integration_test(storage_damage_long storage/test_damage.py TIMEOUT 1800 LABELS long
                 ENVIRONMENT CAIRN_DAMAGES=1000 CAIRN_FIRST_DAMAGE=100)
integration_test(storage_operator_long storage/test_operator.py TIMEOUT 2400 LABELS long
                 ENVIRONMENT CAIRN_OPERATOR_SEEDS=300)
# etcd's snapshots again, with the etcd of tests/reference instead of the installed one.
add_test(NAME reference_etcdutl COMMAND ${PROJECT_SOURCE_DIR}/tests/reference/build.py ${CMAKE_BINARY_DIR}/reference etcdutl)
set_tests_properties(reference_etcdutl PROPERTIES FIXTURES_SETUP etcdutl FIXTURES_REQUIRED reference SKIP_RETURN_CODE 77
                                                  LABELS packages)
integration_test(etcd_files_reference etcd_files LABELS packages ENVIRONMENT CAIRN_ETCD_DIR=${CMAKE_BINARY_DIR}/reference)
set_tests_properties(integration_etcd_files_reference PROPERTIES FIXTURES_REQUIRED "reference;etcdutl")

# --- The same cases with HTTP/2 as the harness's client ---

# http2_test(PATH argument...) takes the arguments of integration_test.
function(http2_test path)
  name_of(${path} name)
  integration_test(${name}_over_http2 ${path} ${ARGN} ENVIRONMENT CAIRN_HTTP=2)
endfunction()

http2_test(access/test_http_rights.py)
http2_test(apis/test_kv_http.py)
http2_test(apis/test_large_bodies.py)
http2_test(eureka ONLY "not test_members")
http2_test(tls/test_tls_settings.py ONLY "page or browser or star_allows")
http2_test(tls/test_tls_shared_ports.py ONLY "login or browser")
http2_test(access/test_audit.py LABELS long)
http2_test(access/test_auth.py LABELS long ONLY oversized_body)
http2_test(access/test_fixed_tokens.py LABELS long)
http2_test(access/test_login_limits.py LABELS long)
http2_test(access/test_route_rules.py LABELS long)
http2_test(apis/test_http.py LABELS long ONLY "not (ten_thousand or slow_requests or hostile or pipeline)")
http2_test(apis/test_json_gateway.py LABELS long ONLY "not equal_those_of_etcd and not patroni")
http2_test(apis/test_v2_keys.py LABELS long)
http2_test(config/test_config_http.py LABELS long)
http2_test(hostile/test_costly_requests.py LABELS long)
http2_test(registry/test_doors.py LABELS long)
http2_test(tls/test_tls.py LABELS long ONLY "event_stream or long_poll or http_checks")
http2_test(tls/test_tls_other_machines.py LABELS long)
http2_test(tls/test_tls_reload.py LABELS long ONLY revoked_client)

# --- Faults under load ---

# faults_test(NAME SECONDS argument...): see faults.py. It draws a seed each time, and prints it.
function(faults_test name seconds)
  add_test(NAME integration_faults_${name}
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/faults.py --seconds ${seconds} ${ARGN})
  math(EXPR timeout "${seconds} + 180")
  set_tests_properties(integration_faults_${name} PROPERTIES LABELS integration TIMEOUT ${timeout} RESOURCE_LOCK load COST 500
    SKIP_RETURN_CODE 77 ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

faults_test(three_members 50 --members 3)
faults_test(five_members 50 --members 5)
faults_test(one_member 30 --members 1)
faults_test(paused_leader 45 --members 3 --faults pause)
faults_test(network 50 --members 3 --faults network)
faults_test(network_of_five 60 --members 5 --faults network)
faults_test(disk 45 --members 3 --faults disk)
faults_test(replace 60 --members 3 --faults replace)
set_property(TEST integration_faults_three_members APPEND PROPERTY LABELS first)
set_property(TEST integration_faults_five_members integration_faults_one_member integration_faults_paused_leader
                  integration_faults_network_of_five APPEND PROPERTY LABELS long)

# --- Programs of the tests ---

cairn_program(cairnd_with_toy COLD
  SOURCES protocols/toy_protocol.cc ${CMAKE_SOURCE_DIR}/server/protocols.cc
  LINK cairn_member)
target_compile_definitions(cairnd_with_toy PRIVATE CAIRN_PROTOCOL_LIST="tests/integration/protocols/protocols.def")
cairn_program(differ COLD SOURCES storage/differ.cc LINK cairn_memory_engines)
set_target_properties(cairnd_with_toy differ PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
# test_failed_sync.py and harness/slow.py preload this library.
add_library(failing_syncs MODULE storage/failing_syncs.cc storage/synced_folders.cc)
target_include_directories(failing_syncs PRIVATE ${CMAKE_SOURCE_DIR})
add_library(real_timers MODULE cluster/real_timers.cc) # preloaded by test_clocks.py
add_library(misread_connect MODULE cluster/misread_connect.cc) # preloaded by test_misread_connect.py
set_target_properties(failing_syncs misread_connect real_timers PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
set(cairn_test_unit client)
cairn_test(integration_balancer SOURCES registry/balancer_test.cc LINK cairn_client cairn_test_cluster
  LABELS integration)
