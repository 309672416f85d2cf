cairn_test(formats_test
  SOURCES fuzz_test.cc readers_test.cc spring_profiles_test.cc yaml_shape_test.cc
  LINK cairn_formats LABELS unit sanitized)
