// Reads every document of a YAML or properties text. The limits of document.h hold for all documents
// together. The result has at least one document. In an item, ReadYaml and ReadProperties return the first.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_FORMATS_SEVERAL_DOCUMENTS_H_
#define CAIRN_COMMON_FORMATS_SEVERAL_DOCUMENTS_H_

#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "common/formats/problem.h"
#include "common/formats/yaml_reader.h"

namespace cairn::formats {

// An anchor is known only in its own document. The empty documents of a file are left out.
absl::StatusOr<std::vector<Node>> ReadYamlDocuments(AliasBudget* budget, std::string_view bytes,
                                                    Source source, Problem* problem = nullptr);

// A line "#---" or "!---" separates the documents, as in Spring Boot.
absl::StatusOr<std::vector<Node>> ReadPropertiesDocuments(std::string_view bytes, Source source,
                                                          Problem* problem = nullptr);

// The two readers below give the values and the order that Spring Boot's own readers give.

// Unquoted scalars have the types of YAML 1.1, and Java's spelling. A key that is no string is put in
// brackets. Merged entries stand where their merge key stands.
absl::StatusOr<std::vector<Node>> ReadSpringYaml(AliasBudget* budget, std::string_view bytes, Source source);

// `key[]=a,b` gives the keys `key[0]` and `key[1]`. Keys lose the white space at their ends.
absl::StatusOr<std::vector<Node>> ReadSpringProperties(std::string_view bytes, Source source);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_SEVERAL_DOCUMENTS_H_
