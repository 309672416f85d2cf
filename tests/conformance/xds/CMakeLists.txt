# gRPC's xDS clients, each language a ctest entry. A test builds its client when it runs. By hand:
#   /usr/bin/python3 -m pytest tests/conformance/xds -k in-java
foreach(language node go java cpp)
  add_test(NAME xds_client_${language}
    COMMAND ${time_limit} 900 /usr/bin/python3 -m pytest -q -rs -p no:cacheprovider --tb=short -k in-${language}
            ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(xds_client_${language} PROPERTIES LABELS conformance
    SKIP_REGULAR_EXPRESSION "needs Maven and a JDK;needs Go "
    ENVIRONMENT "CAIRN_BUILD_DIR=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
needs_packages(xds_client_go xds_client_java xds_client_cpp)

# The test compiles this client as a user would. The target only gives clang-tidy the client's own unit.
add_executable(xds_cpp_client EXCLUDE_FROM_ALL cpp/client.cc)
target_link_libraries(xds_cpp_client PRIVATE gRPC::grpc++)
