# Lease deadlines.
cairn_library(cairn_lease
  SOURCES lessor.cc
  LINK cairn_mvcc)
