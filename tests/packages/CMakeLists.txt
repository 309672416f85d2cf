# The ways in which users get cairn: `cmake --install`, Debian packages, the image and FetchContent.

foreach(name version install fetch_content)
  add_test(NAME packages_${name}
    COMMAND /usr/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(packages_${name} PROPERTIES TIMEOUT 300 ENVIRONMENT CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR})
endforeach()

foreach(name container debian)
  add_test(NAME packages_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh ${CMAKE_BINARY_DIR})
  set_tests_properties(packages_${name} PROPERTIES SKIP_RETURN_CODE 77 RESOURCE_LOCK cpack)
endforeach()

# These take minutes, so only ./test --all runs them.
set_tests_properties(packages_container packages_debian packages_fetch_content
                     PROPERTIES LABELS packages TIMEOUT 2400 COST 400)
