# ZooKeeper's client protocol.
cairn_protocol(cairn_zookeeper WARM SOURCES certificate_names.cc protocol.cc socket_link.cc LINK cairn_zookeeper_reports)
cairn_protocol(cairn_zookeeper_mirror COLD
  SOURCES mirror_protocol.cc service_mirror.cc service_node.cc
  LINK cairn_formats cairn_registry cairn_zookeeper_rules)
# The four-letter words, the list of sessions and the port's metrics.
cairn_library(cairn_zookeeper_reports COLD
  SOURCES client_reports.cc four_letter_words.cc port_metrics.cc session_pages.cc session_service.cc
  LINK cairn_api_shared cairn_metrics cairn_zookeeper_core)
# cairn.v1.ZooKeeperTree, for the command line and the console.
cairn_protocol(cairn_zookeeper_tree COLD
  SOURCES tree_import.cc tree_repair.cc tree_service.cc
  LINK cairn_rpc cairn_zookeeper_core)

# Sessions, requests and watches without sockets, so that the simulator can run them.
set(cairn_unit services)
cairn_library(cairn_zookeeper_core WARM
  SOURCES client_access.cc commands.cc connection.cc handshake.cc hub.cc identities.cc local_reads.cc
          session_lease.cc sweeper.cc user_limits.cc watches.cc
  LINK cairn_kernel cairn_log cairn_logins cairn_zookeeper_rules)
