# The rules of the replicated tables. storage/mvcc stores their records.

# cairn_table(NAME RULES SOURCES file... [LINK target...]): RULES is the TableRules that the folder's table.cc defines.
function(cairn_table name rules)
  cairn_library(${name} ${ARGN} LINK cairn_table_rules)
  set_property(GLOBAL APPEND PROPERTY cairn_table_libraries ${name})
  set_property(GLOBAL APPEND PROPERTY cairn_table_lines "CAIRN_TABLE(${rules})\n")
endfunction()

add_subdirectory(shared)
file(GLOB tables CONFIGURE_DEPENDS */table.cc)
foreach(table ${tables})
  cmake_path(GET table PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()
add_subdirectory(all)
