# The commands of `cairn config`.
cairn_library(cairn_cli_config COLD
  SOURCES config_arguments.cc config_changes.cc config_files.cc config_guard.cc config_protections.cc config_reads.cc
          config_rebase.cc config_reencrypt.cc config_releases.cc config_review.cc config_rollout.cc config_watch.cc environments.cc
          consul_import.cc followers.cc large_edits.cc namespace_import.cc
          publish_requests.cc rollout_metrics.cc rollout_options.cc rollout_watch.cc
          spring_import.cc stored_items.cc
  LINK cairn_agent_settings cairn_cli cairn_cli_config_files)

# Readers and printers of configurations.
cairn_library(cairn_cli_config_files COLD
  SOURCES config_diff.cc config_text.cc guard_text.cc line_diff.cc protection_text.cc rollout_syntax.cc rollout_text.cc
          consul_layout.cc spring_folder.cc
  LINK cairn_text cairn_config_files)
