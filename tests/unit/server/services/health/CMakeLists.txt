cairn_test(health_test
  SOURCES
    ${unit}/common/names/check_request_test.cc
    check_targets_test.cc
    ${unit}/common/names/checks_test.cc
    health_plan_test.cc
    health_service_test.cc
    service_turns_test.cc
  LINK mvcc_store_disk cairn_health cairn_watch cairn_mvcc cairn_storage
  LABELS unit sanitized)
cairn_test(prober_test
  SOURCES ${unit}/common/http/answer_head_test.cc asio_prober_test.cc grpc_exchange_test.cc
  LINK cairn_prober PkgConfig::NGHTTP2 OpenSSL::SSL OpenSSL::Crypto
  LABELS unit sanitized threads)
