cairn_test(auth_test
  SOURCES authorize_test.cc grants_test.cc key_ranges_test.cc ${unit}/common/crypto/password_test.cc
  LINK cairn_auth cairn_crypto LABELS unit sanitized)
