# Each API decodes a request, checks its form and translates it for the kernel or a service.

# cairn_protocol(NAME [COLD] SOURCES file... [LINK target...]): a library that cairnd links.
function(cairn_protocol name)
  cairn_library(${name} ${ARGN})
  target_link_libraries(${name} PUBLIC cairn_api_shared)
  if(COLD IN_LIST ARGN)
    set_property(GLOBAL APPEND PROPERTY cairn_cold_protocols ${name})
  else()
    set_property(GLOBAL APPEND PROPERTY cairn_hot_protocols ${name})
  endif()
endfunction()

file(GLOB lists CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(list ${lists})
  cmake_path(GET list PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()
