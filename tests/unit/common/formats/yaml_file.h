// Reads a YAML file of the source tree in a test.
#ifndef CAIRN_TESTS_UNIT_COMMON_FORMATS_YAML_FILE_H_
#define CAIRN_TESTS_UNIT_COMMON_FORMATS_YAML_FILE_H_

#include <fstream>
#include <initializer_list>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "common/formats/document.h"
#include "common/formats/yaml_reader.h"
#include "gtest/gtest.h"

namespace cairn::formats {

inline Node LoadYamlFile(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  absl::StatusOr<Node> root = ReadYaml(text.str());
  EXPECT_TRUE(root.ok()) << path << ": " << root.status();
  return root.ok() ? *std::move(root) : Node();
}

// Returns a copy of the node that the keys lead to, or a null node.
inline Node NodeAt(const Node& root, std::initializer_list<std::string_view> keys) {
  const Node* node = &root;
  for (const std::string_view key : keys) {
    node = node->Find(key);
    if (node == nullptr) return {};
  }
  return *node;
}

}  // namespace cairn::formats

#endif  // CAIRN_TESTS_UNIT_COMMON_FORMATS_YAML_FILE_H_
