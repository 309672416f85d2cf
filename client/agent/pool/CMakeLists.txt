# The agent's place in a gossip pool: its address, its socket, its peers and their instances.
cairn_library(cairn_agent_pool COLD
  SOURCES gossip_contacts.cc gossip_link.cc gossip_pool.cc gossip_record.cc own_address.cc peer_file.cc
          pool_records.cc
  LINK cairn_agent_shared cairn_dns_records cairn_mdns)
