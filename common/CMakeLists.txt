# What the server and the client share.

# The version of programs that do not link cairn_version. It must be a separate member of the archive, because the
# linker then skips it if a program defines the version itself.
block()
  set(version ${PROJECT_VERSION}+unknown)
  configure_file(version.cc.in unknown_version.cc @ONLY)
endblock()

cairn_library(cairn_common
  SOURCES check.cc escapes.cc file.cc held_directory.cc host_routes.cc json_writer.cc key_lines.cc
          message_text.cc proxy_settings.cc saved_text.cc shown_text.cc utf8.cc
  SEPARATE ${CMAKE_CURRENT_BINARY_DIR}/unknown_version.cc
  LINK absl::any_invocable absl::btree absl::flat_hash_map absl::flat_hash_set absl::span absl::status absl::statusor
       absl::str_format absl::strings absl::time)

add_subdirectory(balance)
add_subdirectory(crypto)
if(NOT CAIRN_PROGRAMS)
  return()
endif()

set(cairn_unit common)
set(cairn_precompiled server)
add_subdirectory(dns)
add_subdirectory(doctor)
add_subdirectory(formats)
add_subdirectory(config_files)
add_subdirectory(mdns)
add_subdirectory(names)
add_subdirectory(instance)
add_subdirectory(http)
add_subdirectory(zookeeper)
cairn_library(cairn_compression SOURCES compression.cc LINK cairn_common ZLIB::ZLIB)
cairn_library(cairn_log SOURCES log.cc LINK cairn_common nlohmann_json::nlohmann_json)
cairn_library(cairn_crash_report SOURCES crash_report.cc LINK cairn_common absl::symbolize)
cairn_library(cairn_workers SOURCES worker_pool.cc LINK cairn_crash_report Threads::Threads)
# Only the static programs link it (cmake/CairnStatic.cmake).
add_library(cairn_static_start OBJECT EXCLUDE_FROM_ALL static_start.cc)
target_link_libraries(cairn_static_start PRIVATE cairn_flags OpenSSL::Crypto)

# Everything that uses Boost links this library. The client library does not.
cairn_library(cairn_net
  SOURCES asio.cc browser_rules.cc cidr.cc descriptors.cc member_set.cc name_lookups.cc timer_queue.cc url.cc
  LINK cairn_common Boost::headers Threads::Threads)
