# The commands `cairn doctor` and `cairn top`.
cairn_library(cairn_cli_doctor UNOPTIMISED
  SOURCES config_findings.cc doctor.cc doctor_command.cc top_command.cc xds_findings.cc
  LINK cairn_cli_cluster cairn_cli_config cairn_cli_upgrade)
