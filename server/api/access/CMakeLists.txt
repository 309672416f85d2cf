# etcd's Auth service and cairn.v1.Access.
cairn_library(cairn_access_api COLD
  SOURCES access_service.cc auth_service.cc caller_lists.cc
  LINK cairn_etcd cairn_logins)
