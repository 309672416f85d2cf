# Reads a member's settings from flags, variables and a file, and checks them.
cairn_library(cairn_options COLD
  SOURCES etcd_settings.cc options.cc security_settings.cc setting_tables.cc settings.cc
  LINK cairn_dns cairn_transport CLI11::CLI11 cairn_formats)
