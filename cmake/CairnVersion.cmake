# Links the version of the build into cairnd and cairn.

# The script reruns when a tracked file or the commit changes. It rewrites version.cc only if the version differs.
set(cairn_version_dir ${PROJECT_BINARY_DIR}/version_info)
add_custom_command(
  OUTPUT ${cairn_version_dir}/version.cc
  BYPRODUCTS ${cairn_version_dir}/version.cmake
  COMMAND ${CMAKE_COMMAND} -DRELEASE=${PROJECT_VERSION} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUTPUT=${cairn_version_dir}
          -P ${CMAKE_CURRENT_LIST_DIR}/write_version.cmake
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/write_version.cmake ${PROJECT_SOURCE_DIR}/common/version.cc.in
  DEPFILE ${cairn_version_dir}/version.d
  COMMENT "Reading the version"
  VERBATIM)

add_library(cairn_version OBJECT ${cairn_version_dir}/version.cc)
target_link_libraries(cairn_version PRIVATE cairn_flags)
target_link_libraries(cairnd PRIVATE cairn_version)
target_link_libraries(cairn PRIVATE cairn_version)
