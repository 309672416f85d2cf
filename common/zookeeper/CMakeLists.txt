# ZooKeeper's wire format, for the server, its table and the import.
cairn_library(cairn_zookeeper_wire SOURCES acl.cc paths.cc requests.cc responses.cc LINK cairn_common)
