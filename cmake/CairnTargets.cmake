# The functions that declare cairn's libraries and programs. CairnUnits.cmake explains the unity build.

# cairn_compile(TARGET [SOURCES file...] [SEPARATE file...])
#
# Gives a target its files. A unity build compiles all SOURCES as one file, and each SEPARATE file alone.
function(cairn_compile target)
  cmake_parse_arguments(ARG "" "" "SOURCES;SEPARATE" ${ARGN})
  cairn_unity_file(sources ${target} ${ARG_SOURCES})
  target_sources(${target} PRIVATE ${sources} ${ARG_SEPARATE})
endfunction()

# cairn_optimise(TARGET HOT|COLD|UNOPTIMISED): sets the target's optimisation in a release build, and its precompiled
# header. The variable `cairn_precompiled` of the folder says whether an optimised target gets a header.
function(cairn_optimise target level)
  if(level STREQUAL "UNOPTIMISED")
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${cairn_unoptimised_flags}>")
    return()
  endif()
  if(level STREQUAL "COLD")
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${cairn_cold_flags}>")
  endif()
  if(cairn_precompiled)
    cairn_use_precompiled(${target} server)
  endif()
endfunction()

# cairn_level(VARIABLE): reads the options that cmake_parse_arguments has found in the calling function.
macro(cairn_level variable)
  set(${variable} HOT)
  if(ARG_COLD)
    set(${variable} COLD)
  elseif(ARG_UNOPTIMISED)
    set(${variable} UNOPTIMISED)
  endif()
endmacro()

# cairn_library(NAME [COLD|UNOPTIMISED] SOURCES file... [SEPARATE file...] [LINK target...])
#
# COLD marks code that no put, get or watch runs through. A release build compiles it with -O1. UNOPTIMISED is for
# code that no member runs and that mostly waits. If the folder sets the variable `cairn_unit`, the library joins
# that unit.
function(cairn_library name)
  cmake_parse_arguments(ARG "COLD;UNOPTIMISED" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  cairn_level(level)
  if(CAIRN_UNITY_BUILD AND cairn_unit)
    cairn_join_unit(${name} ${level} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE} LINK ${ARG_LINK})
    return()
  endif()
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC cairn_flags ${ARG_LINK})
  cairn_compile(${name} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE})
  cairn_optimise(${name} ${level})
  cairn_record_files(${name} ${ARG_SOURCES})
endfunction()

# cairn_program(NAME [COLD|UNOPTIMISED] SOURCES file... [SEPARATE file...] [LINK target...])
function(cairn_program name)
  cmake_parse_arguments(ARG "COLD;UNOPTIMISED" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  cairn_level(level)
  add_executable(${name})
  target_link_libraries(${name} PRIVATE cairn_flags ${ARG_LINK})
  cairn_compile(${name} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE})
  cairn_optimise(${name} ${level})
endfunction()
