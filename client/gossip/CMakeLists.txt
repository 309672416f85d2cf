# The protocol between agents: a state machine without I/O, and the seal around its datagrams.
unset(cairn_unit) # Its tests run under the sanitizers, without the rest of the command line.
cairn_library(cairn_gossip
  SOURCES isolation.cc node.cc outbox.cc prober.cc record_pulls.cc repairs.cc rumours.cc seal.cc suspicions.cc
          table.cc wire.cc
  LINK cairn_common cairn_gcm cairn_gossip_messages OpenSSL::Crypto PkgConfig::XXHASH)
