# What has happened to the instances of each service.
cairn_library(cairn_history
  SOURCES departure_log.cc event_search.cc event_store.cc event_words.cc instance_timers.cc
          service_history.cc
  LINK cairn_journal cairn_listing)
