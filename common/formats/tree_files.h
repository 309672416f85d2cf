// Writes a tree as YAML or JSON. Numbers keep their text, which the libraries' writers would change.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_FORMATS_TREE_FILES_H_
#define CAIRN_COMMON_FORMATS_TREE_FILES_H_

#include <string>

#include "common/formats/document.h"

namespace cairn::formats {

// Writes block style. Readers of YAML 1.1 and 1.2 both read each string as a string.
std::string WriteYaml(const Node& root);

// Indents by two spaces. A number that only YAML can spell is converted: 0x1F becomes 31. It becomes a string
// if that would lose something: .inf, or 0644 with its leading zero.
std::string WriteJson(const Node& root);

// Writes JSON without white space, but with each number as it is. The result is JSON if IsJson says so, and
// YAML in any case.
std::string WriteCompact(const Node& node);
bool IsJson(const Node& node);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_TREE_FILES_H_
