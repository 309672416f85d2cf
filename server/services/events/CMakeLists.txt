# What enters the journal, how events read, and what needs a person.
cairn_library(cairn_event_text
  SOURCES event_filter.cc event_text.cc
  LINK cairn_instance cairn_journal)
cairn_library(cairn_events
  SOURCES event_recorder.cc floods.cc service_losses.cc troubles.cc
  LINK cairn_config cairn_event_text cairn_history)
