# The HTTP client of members, the agent and the command line.
# It stays outside the unit, so that the other users of common/ need no libssl.
unset(cairn_unit)
cairn_library(cairn_http_client
  SOURCES answer_head.cc ask_once.cc client_connection.cc client_tls.cc login_files.cc request_thread.cc
          server_links.cc
  SEPARATE asio_ssl.cc
  LINK cairn_names cairn_net cairn_x509 OpenSSL::SSL)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC inlines the operator new of Asio's coroutines but not their operator delete, and reports a mismatch.
  target_compile_options(cairn_http_client PUBLIC -Wno-mismatched-new-delete)
endif()
