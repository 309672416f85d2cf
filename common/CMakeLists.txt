# What the server and the client share.
set(cairn_precompiled base)
cairn_library(cairn_common
  SOURCES check.cc properties.cc url.cc utf8.cc
  LINK absl::any_invocable absl::btree absl::flat_hash_map absl::flat_hash_set absl::span absl::status absl::statusor
       absl::str_format absl::strings absl::time)
target_compile_definitions(cairn_common PUBLIC CAIRN_VERSION="${PROJECT_VERSION}")

# A library of its own, so that the client library needs no Boost.
cairn_library(cairn_cidr SOURCES cidr.cc LINK cairn_common Boost::headers)

add_subdirectory(balance)
add_subdirectory(names)
