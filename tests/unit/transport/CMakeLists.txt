cairn_test(server_base_test SOURCES cidr_test.cc deploy_files_test.cc options_test.cc identity_test.cc log_test.cc
                                        etcd_settings_test.cc loop_test.cc memory_trimmer_test.cc name_lookups_test.cc
  LINK cairn_options DEFINITIONS CAIRN_SOURCE_DIR="${CMAKE_SOURCE_DIR}" LABELS unit sanitized threads)
cairn_test(joining_test SOURCES joining_test.cc LINK cairn_options LABELS unit)
cairn_test(transport_test SOURCES peer_codec_test.cc transport_members_test.cc transport_test.cc LINK cairn_transport cairn_storage LABELS unit sanitized threads)
