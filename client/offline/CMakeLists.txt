# The commands that work on files and need no cluster.
cairn_library(cairn_offline COLD
  SOURCES backup_commands.cc etcd_status.cc etcdutl_options.cc folder_commands.cc operator_input.cc plan.cc
          recovery.cc secret_keys_note.cc survey_commands.cc
  LINK cairn_point_in_time cairn_recovery cairn_terminal)
