# The unity build. Each compiled file pays for the same headers and templates, so the libraries of several folders
# are compiled as one file, a unit.
#
# `set(cairn_unit NAME)` puts the following libraries of a folder, and those of its subfolders, into the unit NAME.
# WARM, COLD and UNOPTIMISED libraries need other flags, and go into NAME_warm and so on. In the local build, all
# three have the same flags and share NAME_warm. A program that links a library gets its whole unit, and all that the
# unit links.

# cairn_absolute(VARIABLE file...)
function(cairn_absolute variable)
  set(paths)
  foreach(file ${ARGN})
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    list(APPEND paths ${file})
  endforeach()
  set(${variable} ${paths} PARENT_SCOPE)
endfunction()

# cairn_unity_file(VARIABLE NAME file...): sets VARIABLE to one source that includes the files, or to the files
# themselves if unity builds are off. CMake's own unity files have absolute paths, which would give each clone other
# keys in the compiler cache.
function(cairn_unity_file variable name)
  list(LENGTH ARGN count)
  if(NOT CAIRN_UNITY_BUILD OR count LESS 2)
    set(${variable} ${ARGN} PARENT_SCOPE)
    return()
  endif()
  cairn_absolute(inputs ${ARGN})
  set(text)
  foreach(file ${inputs})
    cmake_path(IS_PREFIX PROJECT_BINARY_DIR ${file} is_generated)
    if(is_generated)
      cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_BINARY_DIR})
    else()
      cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    endif()
    set(lines "#include \"${file}\"\n")
    if(file MATCHES "\\.pb\\.cc$")
      # protoc gives two static arrays the same names in every file.
      string(MAKE_C_IDENTIFIER ${file} suffix)
      foreach(array schemas file_default_instances)
        set(lines "#define ${array} ${array}_${suffix}\n${lines}#undef ${array}\n")
      endforeach()
    endif()
    string(APPEND text "${lines}")
  endforeach()
  set(unity_file ${CMAKE_CURRENT_BINARY_DIR}/Unity/${name}.cc)
  file(CONFIGURE OUTPUT ${unity_file} CONTENT "${text}")
  set_property(SOURCE ${unity_file} PROPERTY OBJECT_DEPENDS ${inputs}) # Some inputs are generated.
  set(${variable} ${unity_file} PARENT_SCOPE)
endfunction()

# cairn_record_files(TARGET file...): lists the target in the global property `cairn_compiled`, and the files in the
# target's property CAIRN_FILES. tests/mutations compiles such targets again.
function(cairn_record_files target)
  cairn_absolute(files ${ARGN})
  set_property(TARGET ${target} APPEND PROPERTY CAIRN_FILES ${files})
  set_property(GLOBAL APPEND PROPERTY cairn_compiled ${target})
endfunction()

# cairn_join_unit(NAME LEVEL SOURCES file... [SEPARATE file...] [LINK target...]): declares a library that consists of
# a link to its unit.
function(cairn_join_unit name level)
  cmake_parse_arguments(ARG "" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  set(unit cairn_unit_${cairn_unit})
  if(CAIRN_LOCAL_BUILD AND NOT level STREQUAL "HOT")
    set(level WARM)
  endif()
  if(NOT level STREQUAL "HOT")
    string(TOLOWER ${unit}_${level} unit)
  endif()
  if(NOT TARGET ${unit})
    add_library(${unit} STATIC)
    cairn_optimise(${unit} ${level})
    set_property(GLOBAL APPEND PROPERTY cairn_units ${unit})
  endif()
  add_library(${name} INTERFACE)
  target_link_libraries(${name} INTERFACE ${unit} cairn_flags ${ARG_LINK})
  target_link_libraries(${unit} PRIVATE ${name})
  cairn_record_files(${unit} ${ARG_SOURCES})
  target_sources(${unit} PRIVATE ${ARG_SEPARATE})
endfunction()

# Gives the units their source files. Call this after the last library has joined.
function(cairn_finish_units)
  get_property(units GLOBAL PROPERTY cairn_units)
  foreach(unit ${units})
    get_target_property(files ${unit} CAIRN_FILES)
    cairn_compile(${unit} SOURCES ${files})
  endforeach()
endfunction()

# cairn_link_first(PROGRAM target...): the linker keeps the first copy of each template instance. This makes it take
# the copies of these targets, and not those of less optimised ones. The local build skips the units that it does not
# optimise.
function(cairn_link_first program)
  if(CAIRN_UNITY_BUILD)
    foreach(target ${ARGN})
      if(NOT (CAIRN_LOCAL_BUILD AND target MATCHES "_(warm|cold)$"))
        target_sources(${program} PRIVATE $<TARGET_OBJECTS:${target}>) # They even precede its own objects.
      endif()
    endforeach()
  endif()
endfunction()
