# The rules by which the members of a numbered set found and join their cluster.
cairn_library(cairn_member_set
  SOURCES set_admission.cc set_joiner.cc set_rivals.cc set_rules.cc
  LINK cairn_kernel cairn_member_set_messages cairn_net)
