# The interface that services and APIs use to reach a member.
cairn_library(cairn_kernel
  SOURCES admission.cc ask_members.cc audit.cc caller_log.cc client_status.cc fresh_reads.cc leader_needs.cc member_requests.cc
          rights.cc scope_waits.cc table_feed.cc table_watches.cc usage_table.cc user_limiter.cc write_holds.cc
  LINK cairn_access cairn_mvcc cairn_net cairn_telemetry)
