# Users, roles and session tokens, and the function that decides every call.
cairn_library(cairn_auth
  SOURCES auth_rules.cc auth_table.cc authorize.cc key_ranges.cc needs.cc
  LINK cairn_common cairn_proto)
