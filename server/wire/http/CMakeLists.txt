# The server of HTTP routes, over HTTP/1.1 and HTTP/2.
cairn_library(cairn_http
  SOURCES browser_guard.cc http1_connection.cc http2_connection.cc http2_request.cc http_core.cc http_error.cc
          http_exchange.cc http_message.cc http_reply.cc http_router.cc http_server.cc message_json.cc
          message_routes.cc message_writer.cc
  LINK cairn_rpc nlohmann_json::nlohmann_json)
