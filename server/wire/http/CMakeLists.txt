# The HTTP/1.1 server.
cairn_library(cairn_http
  SOURCES browser_guard.cc http_connection.cc http_error.cc http_message.cc http_reply.cc http_router.cc
          http_server.cc message_json.cc
  LINK cairn_rpc nlohmann_json::nlohmann_json)
