# The gRPC server, on nghttp2 and Boost.Asio.
cairn_library(cairn_rpc
  SOURCES connection.cc framing.cc health.cc http_call.cc metadata.cc nghttp2.cc output_queue.cc
          places.cc reflection.cc request_headers.cc request_rules.cc request_shape.cc request_worker.cc router.cc server.cc
          server_core.cc status.cc stream.cc tcp_listener.cc
  LINK cairn_common cairn_compression cairn_proto PkgConfig::NGHTTP2 cairn_socket cairn_workers Threads::Threads)
