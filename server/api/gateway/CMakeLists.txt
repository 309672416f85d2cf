# gRPC methods as JSON over HTTP: etcd's /v3/… and /cairn.v1.SERVICE/METHOD.
cairn_protocol(cairn_gateway COLD
  SOURCES protocol.cc etcd_json_reader.cc gateway.cc json_call.cc
  LINK cairn_etcd)
