// Reads XML into the tree that Eureka's JSON has.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_EUREKA_XML_READER_H_
#define CAIRN_SERVER_API_EUREKA_XML_READER_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/formats/document.h"

namespace cairn::server::eureka {

// Returns a map whose only entry is the root element. An element with attributes or children is a map: an
// attribute has the key "@NAME", and the text has the key "$". Any other element is a string. A map may have
// one key twice. A document with a DTD is refused.
absl::StatusOr<formats::Node> ReadXml(std::string_view bytes);

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_XML_READER_H_
