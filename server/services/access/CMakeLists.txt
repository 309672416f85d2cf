# Logins, session tokens, and changes of users and roles.
cairn_library(cairn_logins
  SOURCES accounts.cc gatekeeper.cc hash_queue.cc logins.cc root_reset.cc session_token.cc
  LINK cairn_crypto cairn_kernel cairn_workers)
