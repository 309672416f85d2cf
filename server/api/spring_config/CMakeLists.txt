# The API of Spring Cloud Config Server. It changes no configuration.
cairn_protocol(cairn_spring_config COLD
  SOURCES answers.cc config_request.cc environment_stream.cc nested_document.cc placeholders.cc plain_file.cc
          property_sources.cc protocol.cc verdicts.cc
  LINK cairn_config cairn_formats PkgConfig::XXHASH)
