cairn_program(cairn-follower SOURCES follower.cc LINK cairn_client)
