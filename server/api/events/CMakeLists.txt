# cairn.v1.Events, and the webhook's setting.
cairn_protocol(cairn_events_api COLD
  SOURCES event_lists.cc protocol.cc
  LINK cairn_events cairn_webhook)
