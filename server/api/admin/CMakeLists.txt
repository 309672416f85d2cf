# cairn.v1.Admin, with the operations that etcd's API lacks, and cairn.v1.Overview.
cairn_protocol(cairn_admin COLD
  SOURCES protocol.cc admin_service.cc cluster_overview.cc diagnosis.cc move_to_tls.cc overview_service.cc sample_history.cc
          backup_reports.cc largest_prefixes.cc lease_list.cc log_stream.cc release_findings.cc reminders.cc
          secret_findings.cc security_findings.cc production_steps.cc store_usage.cc upgrade_service.cc usage_lists.cc
  LINK cairn_doctor cairn_metrics)
