# Each API decodes a request, checks its form and translates it for the kernel or a service.

add_library(cairn_protocols INTERFACE)

# cairn_protocol(NAME [WARM|COLD] SOURCES file... [LINK target...]): a library that cairnd links.
function(cairn_protocol name)
  cairn_library(${name} ${ARGN} LINK cairn_api_shared)
  target_link_libraries(cairn_protocols INTERFACE ${name})
endfunction()

file(GLOB lists CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(list ${lists})
  cmake_path(GET list PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()
