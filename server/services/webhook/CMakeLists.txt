# Posts events to the operator's receivers.
cairn_library(cairn_webhook COLD
  SOURCES deliveries.cc poster.cc receivers_file.cc
  LINK cairn_event_text cairn_formats cairn_http_client)
