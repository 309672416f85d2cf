cairn_test(access_limits_test SOURCES limits_test.cc LINK cairn_audit cairn_logins LABELS unit)
