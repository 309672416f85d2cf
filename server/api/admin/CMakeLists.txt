# cairn.v1.Admin: the operations that etcd's API lacks.
cairn_library(cairn_admin COLD
  SOURCES admin_service.cc diagnosis.cc security_findings.cc upgrade_service.cc
  LINK cairn_metrics)
