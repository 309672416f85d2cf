cairn_test(storage_blob_store_test SOURCES blob_store_test.cc gradual_delete_test.cc LINK cairn_memory_engines LABELS unit sanitized)
cairn_test(storage_data_dir_test SOURCES data_dir_test.cc LINK cairn_recovery LABELS unit sanitized)
cairn_test(storage_log_store_contract_test SOURCES log_store_contract_test.cc LINK cairn_memory_engines LABELS unit sanitized)
cairn_test(storage_state_engine_contract_test SOURCES state_engine_contract_test.cc LINK cairn_memory_engines LABELS unit sanitized)

cairn_library(storage_fault_fs COLD SOURCES fault_fs.cc LINK cairn_memory_engines)

cairn_test(storage_log_tail_test SOURCES log_tail_test.cc steady_rate_limiter_test.cc LINK cairn_memory_engines LABELS unit sanitized)
cairn_test(storage_rocksdb_log_store_test SOURCES rocksdb_log_store_test.cc LINK storage_fault_fs LABELS unit sanitized threads)
cairn_test(storage_long_scans_test SOURCES read_ahead_test.cc table_check_test.cc LINK cairn_storage LABELS unit sanitized threads)
cairn_test(storage_wal_reserve_test SOURCES wal_reserve_test.cc LINK cairn_storage LABELS unit sanitized)
cairn_test(storage_log_store_crash_test SOURCES log_store_crash_test.cc LINK storage_fault_fs LABELS unit sanitized threads)
cairn_test(storage_rocksdb_state_engine_test SOURCES rocksdb_state_engine_test.cc LINK storage_fault_fs LABELS unit sanitized threads)
cairn_test(storage_state_engine_crash_test SOURCES state_engine_crash_test.cc LINK storage_fault_fs LABELS unit sanitized)

cairn_test(storage_state_keeper_contract_test SOURCES state_keeper_contract_test.cc LINK cairn_recovery storage_fault_fs LABELS unit sanitized threads)

if(CAIRN_SANITIZE)
  return()
endif()

# The same crash test over a log store without the sync before the acknowledgement: it must fail.
add_executable(storage_log_store_crash_test_without_sync log_store_crash_test.cc
                                                         ${CMAKE_SOURCE_DIR}/storage/disk/rocksdb_log_sync.cc)
target_compile_definitions(storage_log_store_crash_test_without_sync PRIVATE CAIRN_MUTATE_NO_SYNC)
target_link_libraries(storage_log_store_crash_test_without_sync PRIVATE storage_fault_fs GTest::gmock GTest::gtest_main
                                                                        cairn_test_flags)
set_target_properties(storage_log_store_crash_test_without_sync PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                                                                           ${CMAKE_BINARY_DIR}/tests)
cairn_add_test(storage_log_store_crash_test_fails_without_sync PROGRAM storage_log_store_crash_test_without_sync
  LABELS unit TIMEOUT 120
  ARGUMENTS --gtest_filter=LogStoreCrashTest.AcknowledgedWritesAndHardStateSurviveAPowerCut)
set_tests_properties(storage_log_store_crash_test_fails_without_sync PROPERTIES WILL_FAIL TRUE)

cairn_test(storage_crash_sweep_test SOURCES crash_sweep_test.cc crash_world.cc LINK cairn_recovery storage_fault_fs LABELS long TIMEOUT 1500)
set_tests_properties(storage_crash_sweep_test PROPERTIES COST 1000) # the longest: `ctest -j` begins with it
# Two of the sweeps, which visit a sample of the crash points.
cairn_add_test(storage_crash_sample_test PROGRAM storage_crash_sweep_test LABELS faults TIMEOUT 600
  ARGUMENTS --gtest_filter=*MayTearWhatWasNotSynced:*AnyOperationMayFailOnce)
