# The rules of `cairn doctor`, which cairn.v1.Overview applies too.
set(cairn_precompiled messages)
cairn_library(cairn_doctor COLD SOURCES examine.cc LINK cairn_common cairn_net cairn_proto)
