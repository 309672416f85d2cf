cairn_test(journal_test
  SOURCES journal_files_test.cc
  LINK cairn_journal
  LABELS unit sanitized)
