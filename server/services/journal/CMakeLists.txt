# The journal of events: its files, and the copies between members.
cairn_library(cairn_journal
  SOURCES journal.cc journal_exchange.cc journal_files.cc journal_query.cc
  LINK cairn_kernel cairn_workers)
