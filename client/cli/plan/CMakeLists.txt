# The coefficients of `cairn plan`, from the measurements in docs/.
set(capacity_file ${PROJECT_SOURCE_DIR}/docs/capacity.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${capacity_file})
file(READ ${capacity_file} capacity_json)
string(JSON capacity_model GET "${capacity_json}" model)
string(JSON capacity_began GET "${capacity_json}" began)
string(JSON capacity_cpu_error GET "${capacity_json}" off_by "cpu_us, held_out")
configure_file(capacity_data.h.in ${PROJECT_BINARY_DIR}/client/cli/plan/capacity_data.h @ONLY)

# The command `cairn plan`.
cairn_library(cairn_cli_plan UNOPTIMISED
  SOURCES capacity.cc plan_command.cc
  LINK cairn_cli)
