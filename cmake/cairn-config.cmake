# find_package(cairn) reads this file, which defines the target cairn::client.

include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(PkgConfig)
if(NOT TARGET protobuf::libprotobuf)
  find_dependency(Protobuf)
endif()
find_dependency(gRPC CONFIG)
find_dependency(absl CONFIG)
find_dependency(OpenSSL)
pkg_check_modules(XXHASH QUIET IMPORTED_TARGET libxxhash)
if(NOT XXHASH_FOUND)
  set(cairn_FOUND FALSE)
  set(cairn_NOT_FOUND_MESSAGE "cairn needs libxxhash (Debian's package libxxhash-dev).")
  return()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/cairn-targets.cmake)
