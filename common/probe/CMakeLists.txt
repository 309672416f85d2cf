# The HTTP probe that members and the agent share.
add_library(cairn_probe INTERFACE)
target_link_libraries(cairn_probe INTERFACE cairn_net)
if(CAIRN_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC inlines the operator new of Asio's coroutines but not their operator delete, and reports a mismatch.
  target_compile_options(cairn_probe INTERFACE -Wno-mismatched-new-delete)
endif()
