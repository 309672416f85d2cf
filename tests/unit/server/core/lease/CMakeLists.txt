cairn_test(lessor_test
  SOURCES lessor_test.cc
  LINK cairn_lease
  LABELS unit)
