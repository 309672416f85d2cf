# The values of settings, and the parser that reads them from flags, variables and a file.
cairn_library(cairn_setting COLD SOURCES setting.cc LINK cairn_common cairn_net)
cairn_library(cairn_options COLD
  SOURCES etcd_settings.cc mdns_settings.cc member_set_settings.cc named_members.cc options.cc
          security_settings.cc setting_tables.cc settings.cc token_setting.cc
  LINK cairn_mdns cairn_names cairn_setting cairn_transport CLI11::CLI11 cairn_formats)
