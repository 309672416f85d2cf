# Decides which protections cover a namespace, and whether a change may pass them.
cairn_library(cairn_config_protection WARM
  SOURCES coverage.cc undo.cc verdict.cc
  LINK cairn_config_catalog)
