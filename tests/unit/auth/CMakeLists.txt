cairn_test(auth_test
  SOURCES authorize_test.cc grants_test.cc key_ranges_test.cc password_test.cc
  LINK cairn_auth cairn_crypto LABELS unit sanitized)
cairn_test(access_limits_test SOURCES limits_test.cc LINK cairn_audit cairn_logins LABELS unit)
