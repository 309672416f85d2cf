# The rules of `cairn doctor`, which cairn.v1.Overview applies too.
cairn_library(cairn_doctor COLD SOURCES examine.cc usage.cc LINK cairn_common cairn_net cairn_proto)
