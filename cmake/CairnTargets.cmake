# The functions that declare cairn's libraries and programs. CairnUnits.cmake explains the unity build.

# cairn_compile(TARGET [SOURCES file...] [SEPARATE file...])
#
# Gives a target its files. A unity build compiles all SOURCES as one file, and each SEPARATE file alone.
function(cairn_compile target)
  cmake_parse_arguments(ARG "" "" "SOURCES;SEPARATE" ${ARGN})
  cairn_unity_file(sources ${target} ${ARG_SOURCES})
  target_sources(${target} PRIVATE ${sources} ${ARG_SEPARATE})
endfunction()

# cairn_optimise(TARGET LEVEL): sets the target's optimisation and its precompiled header. The variable
# `cairn_precompiled` of the folder names that header: `server` or `client`.
#
#   Level         Preset `release`   Preset `local`   For
#   HOT           -O2                -Os; GCC: -O2    Raft, the store, the wire, puts, gets, watches and heartbeats
#   WARM          -O2                -O0              Other code whose speed matters in production
#   COLD          -O1                -O0              The rest of a member, the agent, backups and large commands
#   UNOPTIMISED   -O0                -O0              Code that no member runs, and that mostly waits
function(cairn_optimise target level)
  set(header ${cairn_precompiled})
  if(level STREQUAL "UNOPTIMISED" OR (CAIRN_LOCAL_BUILD AND NOT level STREQUAL "HOT"))
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${cairn_unoptimised_flags}>")
    string(APPEND header _unoptimised)
  elseif(level STREQUAL "COLD")
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${cairn_cold_flags}>")
  else()
    target_compile_options(${target} PRIVATE ${cairn_profile_flags})
  endif()
  cairn_use_precompiled(${target} "${header}")
endfunction()

# cairn_level(VARIABLE): reads the options that cmake_parse_arguments has found in the calling function.
macro(cairn_level variable)
  set(${variable} HOT)
  foreach(mark WARM COLD UNOPTIMISED)
    if(ARG_${mark})
      set(${variable} ${mark})
    endif()
  endforeach()
endmacro()

# cairn_library(NAME [WARM|COLD|UNOPTIMISED] SOURCES file... [SEPARATE file...] [LINK target...])
#
# A library without a mark is HOT. If the folder sets the variable `cairn_unit`, the library joins that unit.
function(cairn_library name)
  cmake_parse_arguments(ARG "WARM;COLD;UNOPTIMISED" "" "SOURCES;SEPARATE;LINK" ${ARGN})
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

# cairn_program(NAME [WARM|COLD|UNOPTIMISED] SOURCES file... [SEPARATE file...] [LINK target...])
function(cairn_program name)
  cmake_parse_arguments(ARG "WARM;COLD;UNOPTIMISED" "" "SOURCES;SEPARATE;LINK" ${ARGN})
  cairn_level(level)
  add_executable(${name})
  target_link_libraries(${name} PRIVATE cairn_flags ${ARG_LINK})
  cairn_compile(${name} SOURCES ${ARG_SOURCES} SEPARATE ${ARG_SEPARATE})
  cairn_optimise(${name} ${level})
endfunction()
