# cpack reads this file first. The build brings the programs and their version up to date.

if(CPACK_CAIRN_CONFIGURE)
  message(STATUS "Packages need the release build, which is made in ${CPACK_CAIRN_BUILD_DIR}.")
  if(CPACK_CAIRN_PREFIX_PATH)
    set(ENV{CMAKE_PREFIX_PATH} ${CPACK_CAIRN_PREFIX_PATH})
  endif()
  execute_process(COMMAND ${CPACK_CAIRN_CONFIGURE} OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
endif()
execute_process(COMMAND ${CMAKE_COMMAND} --build ${CPACK_CAIRN_BUILD_DIR} --target installed_files
                COMMAND_ERROR_IS_FATAL ANY)
include(${CPACK_CAIRN_BUILD_DIR}/${CPACK_CAIRN_VERSION_FILE})
set(CPACK_DEBIAN_PACKAGE_VERSION ${cairn_package_version})
