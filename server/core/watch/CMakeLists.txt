# Watches of keys.
cairn_library(cairn_watch
  SOURCES catch_up.cc delivery_round.cc event_ring.cc group_delivery.cc rights_sweep.cc watch_hub.cc
          large_response.cc watch_index.cc watch_message.cc
  LINK cairn_mvcc)
