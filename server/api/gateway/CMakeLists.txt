# gRPC methods as JSON over HTTP: etcd's /v3/… and /cairn.v1.SERVICE/METHOD.
cairn_library(cairn_gateway COLD
  SOURCES etcd_json.cc gateway.cc json_call.cc
  LINK cairn_api_shared)
