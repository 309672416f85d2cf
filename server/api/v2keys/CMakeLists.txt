# etcd's v2 API: keys, members and statistics.
cairn_protocol(cairn_v2keys WARM
  SOURCES protocol.cc v2_answer.cc v2_door.cc v2_events.cc v2_members.cc v2_reader.cc v2_request.cc v2_tree.cc v2_watch.cc
  LINK cairn_http cairn_kernel)
