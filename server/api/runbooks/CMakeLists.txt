# /runbooks: the pages of the manual that the shipped alerts link to.
cairn_protocol(cairn_runbooks COLD SOURCES page_html.cc protocol.cc LINK cairn_runbook_pages)

set(alerts ${PROJECT_SOURCE_DIR}/deploy/helm/cairn/monitoring/alerts.yaml)
file(GLOB pages CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/*/*.md)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/runbook_pages.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -Droot=${PROJECT_SOURCE_DIR} -Dalerts=${alerts} -Doutput=${embedded}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_pages.cmake
  DEPENDS ${alerts} ${pages} embed_pages.cmake
  COMMENT "Embedding the runbooks"
  VERBATIM)

# The pages are a library of their own, so that a changed sentence compiles nothing else.
unset(cairn_unit)
unset(cairn_precompiled)
cairn_library(cairn_runbook_pages SOURCES ${embedded})
target_compile_options(cairn_runbook_pages PRIVATE -Wno-overlength-strings)
