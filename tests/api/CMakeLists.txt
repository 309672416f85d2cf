# The published API only grows. Its list of messages is in tests/released.
add_test(NAME api_published
  COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_published_api.py)
set_tests_properties(api_published PROPERTIES LABELS unit TIMEOUT 60
  ENVIRONMENT "CAIRN_PROTOC=$<TARGET_FILE:protobuf::protoc>;PYTHONDONTWRITEBYTECODE=1")
