# The web console. npm and esbuild work on a copy of web/ in the build folder, and web/build.mjs writes the files as C++.
set(console_files no_console_files.cc)
if(CAIRN_CONSOLE)
  find_program(CAIRN_NODE NAMES node nodejs)
  find_program(CAIRN_NPM npm)
  if(NOT CAIRN_NODE OR NOT CAIRN_NPM)
    message(FATAL_ERROR "The console needs Node 18 or later and npm. Install them, or pass -DCAIRN_CONSOLE=OFF.")
  endif()
  set(web ${CMAKE_CURRENT_SOURCE_DIR}/web)
  set(copy ${CMAKE_CURRENT_BINARY_DIR}/web)
  set(console_files ${CMAKE_CURRENT_BINARY_DIR}/console_files.cc)
  file(MAKE_DIRECTORY ${copy})
  file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS ${web}/src/*)

  add_custom_command(OUTPUT ${copy}/installed.stamp
    COMMAND ${CMAKE_COMMAND} -E copy ${web}/package.json ${web}/package-lock.json .
    COMMAND ${CAIRN_NPM} ci --omit=dev --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error
    COMMAND ${CMAKE_COMMAND} -E touch installed.stamp
    DEPENDS ${web}/package.json ${web}/package-lock.json
    WORKING_DIRECTORY ${copy}
    COMMENT "Downloading Preact, CodeMirror and esbuild for the console (-DCAIRN_CONSOLE=OFF needs no download)"
    VERBATIM)
  add_custom_command(OUTPUT ${console_files}
    COMMAND ${CMAKE_COMMAND} -E rm -rf src
    COMMAND ${CMAKE_COMMAND} -E copy_directory ${web}/src src
    COMMAND ${CMAKE_COMMAND} -E copy ${web}/build.mjs ${web}/tsconfig.json .
    COMMAND ${CAIRN_NODE} build.mjs ${console_files}
    DEPENDS ${copy}/installed.stamp ${web}/build.mjs ${web}/tsconfig.json ${web_sources}
    WORKING_DIRECTORY ${copy}
    COMMENT "Bundling the console"
    VERBATIM)
endif()

cairn_protocol(cairn_console COLD
  SOURCES protocol.cc console_routes.cc
  LINK cairn_console_files cairn_http)

# The files are a library of their own, so that a change of the console compiles nothing else.
unset(cairn_unit)
unset(cairn_precompiled)
cairn_library(cairn_console_files SOURCES ${console_files})
