cairn_test(auth_test SOURCES authorize_test.cc key_ranges_test.cc password_test.cc LINK cairn_auth cairn_crypto LABELS unit sanitized)
