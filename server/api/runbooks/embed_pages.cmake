# Writes `output`, which defines RunbookPages() with each page below `root` that the file `alerts` links to.
file(READ ${alerts} rules)
string(REGEX MATCHALL "docs/[a-z]+/[a-z-]+\\.md" paths "${rules}")
list(REMOVE_DUPLICATES paths)
set(entries)
foreach(path IN LISTS paths)
  file(READ ${root}/${path} text)
  string(APPEND entries "    {\"${path}\", R\"embedded(${text})embedded\"},\n")
endforeach()
file(WRITE ${output}.new "#include \"server/api/runbooks/runbook_pages.h\"

std::vector<cairn::server::RunbookPage> cairn::server::RunbookPages() {
  return {
${entries}  };
}
")
execute_process(COMMAND ${CMAKE_COMMAND} -E copy_if_different ${output}.new ${output})
