cairn_test(http_test
  SOURCES http2_server_test.cc http_message_test.cc http_router_test.cc http_server_test.cc
          message_writer_test.cc ${unit}/common/json_writer_test.cc
  LINK cairn_http
  LABELS unit sanitized threads)
