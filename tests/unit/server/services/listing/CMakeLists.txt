cairn_test(listing_test
  SOURCES expiry_delay_test.cc expiry_verdict_test.cc
  LINK cairn_listing
  LABELS unit sanitized)
