cairn_test(server_base_test
  SOURCES
    ${unit}/common/cidr_test.cc
    settings/deploy_files_test.cc
    settings/mdns_settings_test.cc
    settings/member_set_settings_test.cc
    settings/options_test.cc
    wire/transport/identity_test.cc
    telemetry/log_test.cc
    settings/etcd_settings_test.cc
    loop/loop_test.cc
    loop/memory_trimmer_test.cc
    loop/name_lookups_test.cc
    loop/pause_watch_test.cc
    ${CMAKE_SOURCE_DIR}/server/protocols.cc
  LINK cairn_options cairn_protocols
  LABELS unit sanitized threads)
cairn_test(joining_test SOURCES joining_test.cc LINK cairn_joining LABELS unit)
cairn_test(crash_report_test SOURCES ${unit}/common/crash_report_test.cc LINK cairn_workers LABELS unit)
