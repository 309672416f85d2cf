# The audit log: who did what, and what was refused.
cairn_library(cairn_audit COLD
  SOURCES audit_file.cc audit_log.cc
  LINK cairn_journal cairn_workers)
