# etcd's Auth service and cairn.v1.Access.
cairn_library(cairn_access_api COLD
  SOURCES access_service.cc audit_lists.cc auth_service.cc caller_lists.cc issuer_service.cc limit_service.cc roles.cc
          token_service.cc
  LINK cairn_audit cairn_etcd cairn_logins)
