# Programs that make loopback and a fast disk behave like real hardware, for any server.
unset(cairn_precompiled)
cairn_program(slow-syncs SOURCES syncs.cc LINK Threads::Threads)
cairn_program(slow-links SOURCES links.cc LINK cairn_net)
