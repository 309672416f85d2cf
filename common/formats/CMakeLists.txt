# One reader and one writer for each format of configuration files. The client library does not link this library.
cairn_library(cairn_formats COLD
  SOURCES document.cc env_reader.cc json_reader.cc line_files.cc problem.cc properties_reader.cc
          spring_profiles.cc spring_scalars.cc text.cc tree_builder.cc tree_files.cc yaml_guard.cc yaml_reader.cc
          yaml_scalars.cc yaml_shape.cc
  LINK cairn_common PkgConfig::FYAML re2::re2 nlohmann_json::nlohmann_json)
