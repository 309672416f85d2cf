cairn_test(events_test
  SOURCES event_text_test.cc floods_test.cc service_losses_test.cc
  LINK cairn_events
  LABELS unit sanitized)
