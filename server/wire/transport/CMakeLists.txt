# Connections between members.
cairn_library(cairn_transport
  SOURCES handshake.cc identity.cc member_inquiry.cc peer_codec.cc peer_connection.cc peer_link.cc peer_listener.cc
          transport.cc transport_metrics.cc
  LINK cairn_loop cairn_member_set_messages cairn_peer_book cairn_socket cairn_telemetry)
