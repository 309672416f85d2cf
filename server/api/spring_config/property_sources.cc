#include "server/api/spring_config/property_sources.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/formats/json_reader.h"
#include "common/formats/several_documents.h"
#include "common/formats/spring_profiles.h"
#include "common/formats/tree_builder.h"
#include "common/message_text.h"
#include "nlohmann/json.hpp"
#include "server/services/config/documents.h"

namespace cairn::server::spring {
namespace {

using formats::Node;

// Only a plain integer stays a number. A JSON parser would change the text of 1.10 or of 0644.
Property PropertyOf(const Node& leaf) {
  if (leaf.kind == Node::Kind::kBoolean) return {leaf.kind, formats::JsonSpelling(leaf).value_or("")};
  int64_t whole = 0;
  const bool is_integer = leaf.kind == Node::Kind::kNumber && absl::SimpleAtoi(leaf.text, &whole) &&
                          std::to_string(whole) == leaf.text;
  return {is_integer ? Node::Kind::kNumber : Node::Kind::kString, leaf.IsScalar() ? leaf.text : ""};
}

Node NodeOfToml(const nlohmann::json& value) {
  if (value.is_string()) return formats::MakeNode(Node::Kind::kString, {}, value.get<std::string>());
  if (value.is_boolean()) return formats::MakeNode(Node::Kind::kBoolean, {}, value.dump());
  if (value.is_number()) {
    const std::string text = value.dump();  // JSON writes inf and nan as null.
    return formats::MakeNode(Node::Kind::kNumber, {},
                             text == "null" ? absl::StrCat(value.get<double>()) : text);
  }
  Node node = formats::MakeNode(value.is_object() ? Node::Kind::kMap : Node::Kind::kList, {});
  for (auto child = value.begin(); child != value.end(); ++child) {
    node.children.push_back(NodeOfToml(*child));
    if (value.is_object()) node.children.back().key = child.key();
  }
  return node;
}

absl::StatusOr<Node> OnlyDocumentOf(const v1::ConfigItem& item) {
  if (item.format() == v1::CONFIG_FORMAT_JSON)
    return formats::ReadJson(item.value(), formats::Source::kStoredItem);
  if (item.format() != v1::CONFIG_FORMAT_TOML)
    return formats::MakeNode(Node::Kind::kString, {}, item.value());
  const absl::StatusOr<nlohmann::json> table = ParseStoredDocument(item.format(), item.value());
  if (!table.ok()) return table.status();
  return NodeOfToml(*table);
}

}  // namespace

absl::Status AnswerTooLarge() {
  return absl::InvalidArgumentError(
      absl::StrCat("the sources have more than ", kMaxAnswerBytes >> 20, " MiB or ", kMaxAnswerValues,
                   " values together: name fewer profiles, or make the configurations smaller"));
}

Properties MergeLayers(std::vector<Properties> layers) {
  if (layers.size() == 1) return std::move(layers.front());
  formats::LayerMerge merge;
  Properties merged;
  for (Properties& layer : layers) {
    for (auto& [key, property] : layer) {
      if (merge.Takes(key)) merged.emplace(key, std::move(property));
    }
    merge.NextLayer();
  }
  return merged;
}

absl::StatusOr<Properties> SourceReader::Read(const std::string& name_space,
                                              const v1::GetConfigResponse& config) {
  // The namespace's own items beat inherited ones. Within each half, single items beat the files.
  constexpr size_t kHalf = 1 + formats::kSpringFiles.size();
  std::vector<Properties> layers(2 * kHalf);
  named_profiles_.clear();
  for (const v1::ConfigItem& item : config.items()) {
    const absl::StatusOr<std::vector<Node>> documents = DocumentsOf(item);
    if (!documents.ok()) {
      return absl::FailedPreconditionError(absl::StrCat("item ", QuotedInMessage(item.key()), " of ",
                                                        name_space,
                                                        " cannot be served: ", documents.status().message()));
    }
    // The key of a whole file is no prefix.
    const auto file = std::ranges::find(formats::kSpringFiles, std::string_view(item.key()));
    const bool is_file =
        file != formats::kSpringFiles.end() &&
        std::ranges::all_of(*documents, [](const Node& root) { return root.IsMap() || root.IsNull(); });
    const size_t layer = (item.from().empty() ? 0 : kHalf) +
                         (is_file ? 1 + static_cast<size_t>(file - formats::kSpringFiles.begin()) : 0);
    if (!FlattenDocuments(*documents, is_file ? "" : item.key(), &layers[layer])) return AnswerTooLarge();
  }
  return MergeLayers(std::move(layers));
}

absl::StatusOr<std::vector<Node>> SourceReader::DocumentsOf(const v1::ConfigItem& item) {
  const bool is_yaml = item.format() == v1::CONFIG_FORMAT_YAML;
  if (is_yaml || item.format() == v1::CONFIG_FORMAT_PROPERTIES) {
    absl::StatusOr<std::vector<Node>> all =
        is_yaml ? formats::ReadYamlDocuments(&aliases_, item.value(), formats::Source::kStoredItem)
                : formats::ReadPropertiesDocuments(item.value(), formats::Source::kStoredItem);
    if (!all.ok()) return all;
    return formats::SelectDocuments(*std::move(all), profiles_, &named_profiles_);
  }
  absl::StatusOr<Node> only = OnlyDocumentOf(item);
  if (!only.ok()) return only.status();
  std::vector<Node> documents;
  documents.push_back(*std::move(only));
  return documents;
}

bool SourceReader::FlattenDocuments(const std::vector<Node>& documents, const std::string& prefix,
                                    Properties* out) {
  std::vector<Properties> layers;
  for (auto document = documents.rbegin(); document != documents.rend(); ++document) {
    // An empty document sets nothing, but an item that is only null is an empty property.
    if (document->IsNull() && (prefix.empty() || documents.size() > 1)) continue;
    if (!Flatten(*document, prefix, &layers.emplace_back())) return false;
  }
  // Items arrive in the order of their keys, so the item db.port replaces the port within the item db.
  for (auto& [key, property] : MergeLayers(std::move(layers))) (*out)[key] = std::move(property);
  return true;
}

bool SourceReader::Flatten(const Node& node, const std::string& key, Properties* out) {
  bytes_ += key.size() + node.text.size();
  if (bytes_ > kMaxAnswerBytes || ++values_ > kMaxAnswerValues) return false;
  if (node.children.empty() && !node.IsMap()) (*out)[key] = PropertyOf(node);
  for (size_t i = 0; i < node.children.size(); ++i) {
    const Node& child = node.children[i];
    const char* dot = key.empty() || child.key.starts_with('[') ? "" : ".";
    if (!Flatten(child, node.IsList() ? absl::StrCat(key, "[", i, "]") : absl::StrCat(key, dot, child.key),
                 out))
      return false;
  }
  return true;
}

}  // namespace cairn::server::spring
