add_subdirectory(followers)
add_subdirectory(load)
add_subdirectory(micro)
add_subdirectory(slow)

if(CAIRN_TESTS)
  # A few hundred operations of every workload against cairn: all succeed. Measures nothing.
  # The lock `load` allows one loaded cluster at a time, and lets the other tests run beside it.
  add_test(NAME load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare --smoke
                                   --dir ${CMAKE_BINARY_DIR}/load_smoke)
  add_test(NAME secure_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare --smoke --tls --auth --only put-64
           --only login --only reconnect --dir ${CMAKE_BINARY_DIR}/secure_load_smoke)
  set_tests_properties(load_smoke secure_load_smoke PROPERTIES TIMEOUT 180 RESOURCE_LOCK load LABELS "benchmarks")
  add_test(NAME registry_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/registry --smoke)
  add_test(NAME rollout_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/rollout --smoke)
  add_test(NAME config_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/config --smoke)
  add_test(NAME apply_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/apply --smoke)
  add_test(NAME spring_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/spring --smoke)
  add_test(NAME events_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/events --smoke)
  set_tests_properties(registry_load_smoke config_load_smoke rollout_smoke apply_smoke spring_smoke events_smoke
    PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks" ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME fleet_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fleet --smoke)
  add_test(NAME fleet_checks_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fleet --smoke --checks)
  set_tests_properties(fleet_smoke fleet_checks_smoke PROPERTIES TIMEOUT 300 LABELS "benchmarks")
  add_test(NAME xds_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/xds --smoke)
  set_tests_properties(xds_load_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME migration_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/migration --smoke --dir ${CMAKE_BINARY_DIR}/migration_smoke)
  set_tests_properties(migration_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks")
  add_test(NAME backup_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/backup --smoke)
  add_test(NAME memory_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/memory --smoke)
  set_tests_properties(backup_load_smoke memory_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME eureka_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/eureka --smoke)
  set_tests_properties(eureka_load_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME zookeeper_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/zookeeper --smoke)
  set_tests_properties(zookeeper_load_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME neighbours_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/neighbours --system cairn --only slow-lists
                                         --at leader --at all --seconds 1)
  set_tests_properties(neighbours_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks")
  add_test(NAME observers_smoke
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/observers --only waiting --only frozen --queries 500 --seconds 0.5 --rounds 1)
  set_tests_properties(observers_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks")
  add_test(NAME gossip_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/gossip --smoke)
  set_tests_properties(gossip_load_smoke PROPERTIES TIMEOUT 120 LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME core_loop_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/core-loop --smoke)
  set_tests_properties(core_loop_smoke PROPERTIES TIMEOUT 120 LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  add_test(NAME capacity_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/capacity --smoke)
  add_test(NAME capacity_model COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider
                                       ${CMAKE_CURRENT_SOURCE_DIR}/capacity_model/test_fit.py)
  set_tests_properties(capacity_smoke PROPERTIES RESOURCE_LOCK load)
  set_tests_properties(capacity_smoke capacity_model PROPERTIES TIMEOUT 120 LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  add_test(NAME dns_load_smoke COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/dns --smoke)
  set_tests_properties(dns_load_smoke PROPERTIES TIMEOUT 120 RESOURCE_LOCK load LABELS "benchmarks"
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR}")
  # Tests with the lock run one after another. They start early, because they would leave a core idle at the end.
  get_directory_property(tests TESTS)
  set_tests_properties(${tests} PROPERTIES COST 50)
endif()
