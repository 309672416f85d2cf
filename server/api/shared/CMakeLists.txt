# What several APIs use.
cairn_library(cairn_api_shared
  SOURCES key_watch.cc listeners.cc rendered_parts.cc server_sent_events.cc spring_probes.cc watch_events.cc
  LINK cairn_http cairn_kernel cairn_loop cairn_setting cairn_watch)
