# Eureka's REST API.
set(cairn_unit discovery)
cairn_protocol(cairn_eureka WARM
  SOURCES protocol.cc answer.cc fields.cc gzip_parts.cc reads.cc registration.cc rendering.cc view.cc writes.cc
          xml_reader.cc
  LINK cairn_formats cairn_http cairn_registry PkgConfig::EXPAT ZLIB::ZLIB)
