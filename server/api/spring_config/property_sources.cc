#include "server/api/spring_config/property_sources.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>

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

// Returns the item's index in kSpringFiles, or the size of that list if the item is no whole file.
size_t RankOfFile(const v1::ConfigItem& item) {
  if (item.format() <= v1::CONFIG_FORMAT_TEXT) return formats::kSpringFiles.size();
  return static_cast<size_t>(std::ranges::find(formats::kSpringFiles, std::string_view(item.key())) -
                             formats::kSpringFiles.begin());
}

bool IsWholeFile(const v1::ConfigItem& item) { return RankOfFile(item) < formats::kSpringFiles.size(); }

// The namespace's own items beat inherited ones. Within each half, single items beat the files.
constexpr size_t kLayersOfHalf = 1 + formats::kSpringFiles.size();
size_t LayerOf(const v1::ConfigItem* item) {
  return (item->from().empty() ? 0 : kLayersOfHalf) + (IsWholeFile(*item) ? 1 + RankOfFile(*item) : 0);
}

auto SortKeyOf(std::string_view key, const Place& place) {
  return std::tuple(key.substr(0, place.item_bytes), place.document, place.index, key);
}

// Outside whole files, only a plain integer stays a number. A JSON parser would change 1.10 and refuse 0644.
Property PropertyOf(const Node& leaf, bool is_in_file) {
  if (is_in_file && leaf.kind == Node::Kind::kNumber && formats::JsonSpelling(leaf) == leaf.text)
    return {leaf.kind, leaf.text};
  if (leaf.kind == Node::Kind::kBoolean) return {leaf.kind, formats::JsonSpelling(leaf).value_or("")};
  int64_t whole = 0;
  const bool is_integer = leaf.kind == Node::Kind::kNumber && absl::SimpleAtoi(leaf.text, &whole) &&
                          std::to_string(whole) == leaf.text;
  return {is_integer ? Node::Kind::kNumber : Node::Kind::kString, leaf.IsScalar() ? leaf.text : ""};
}

// A property that is set again keeps its first place.
void SetProperty(const std::string& key, Property property, Properties* out) {
  const size_t before = out->size();
  const auto entry = out->try_emplace(out->end(), key);  // Most keys arrive in order.
  if (out->size() == before) property.place = entry->second.place;
  entry->second = std::move(property);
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

bool ComesBefore(const Properties::value_type& one, const Properties::value_type& other) {
  return SortKeyOf(one.first, one.second.place) < SortKeyOf(other.first, other.second.place);
}

std::vector<Properties::value_type*> InOrder(Properties& properties) {
  std::vector<Properties::value_type*> ordered;
  ordered.reserve(properties.size());
  for (Properties::value_type& entry : properties) ordered.push_back(&entry);
  const auto precedes = [](const auto* one, const auto* other) { return ComesBefore(*one, *other); };
  // Plain items are in order already.
  if (!std::ranges::is_sorted(ordered, precedes)) std::ranges::sort(ordered, precedes);
  return ordered;
}

Properties MergeLayers(std::vector<Properties> layers) {
  std::erase_if(layers, [](const Properties& layer) { return layer.empty(); });
  if (layers.size() == 1) return std::move(layers.front());
  formats::LayerMerge merge;
  Properties merged;
  for (Properties& layer : layers) {
    for (auto& entry : layer) {
      if (const auto stronger = merged.find(entry.first); stronger != merged.end()) {
        if (ComesBefore(entry, *stronger)) stronger->second.place = entry.second.place;
      } else if (merge.Takes(entry.first, entry.second.map_bytes)) {
        merged.emplace(entry.first, std::move(entry.second));
      }
    }
    merge.NextLayer();
  }
  return merged;
}

absl::StatusOr<Properties> SourceReader::Read(const std::string& name_space,
                                              const v1::GetConfigResponse& config) {
  std::vector<const v1::ConfigItem*> items;
  for (const v1::ConfigItem& item : config.items()) {
    if (!item.key().starts_with(formats::kPlainFileMark)) items.push_back(&item);
  }
  if (!std::ranges::is_sorted(items, {}, LayerOf)) std::ranges::stable_sort(items, {}, LayerOf);
  std::vector<Properties> layers(2 * kLayersOfHalf);
  named_profiles_.clear();
  for (const v1::ConfigItem* item : items) {
    if (item->format() <= v1::CONFIG_FORMAT_TEXT) {
      BeginDocument(item->key().size());
      if (!Count(item->key().size() + item->value().size())) return AnswerTooLarge();
      AddProperty(item->key(), {.text = item->value()}, &layers[LayerOf(item)]);
      continue;
    }
    const absl::StatusOr<std::vector<Node>> documents = DocumentsOf(*item);
    if (!documents.ok()) {
      // Applications log this text, and the cause quotes the item.
      const std::string cause = item->secret() ? "the secret has a malformed document or profile expression"
                                               : std::string(documents.status().message());
      return absl::FailedPreconditionError(absl::StrCat("item ", QuotedInMessage(item->key()), " of ",
                                                        name_space, " cannot be served: ", cause));
    }
    if (!FlattenDocuments(*documents, *item, &layers[LayerOf(item)])) return AnswerTooLarge();
  }
  return MergeLayers(std::move(layers));
}

absl::StatusOr<std::vector<Node>> SourceReader::DocumentsOf(const v1::ConfigItem& item) {
  const bool is_yaml = item.format() == v1::CONFIG_FORMAT_YAML;
  if (is_yaml || item.format() == v1::CONFIG_FORMAT_PROPERTIES) {
    constexpr formats::Source kStored = formats::Source::kStoredItem;
    absl::StatusOr<std::vector<Node>> all;
    if (IsWholeFile(item)) {
      all = is_yaml ? formats::ReadSpringYaml(&aliases_, item.value(), kStored)
                    : formats::ReadSpringProperties(item.value(), kStored);
    } else {
      all = is_yaml ? formats::ReadYamlDocuments(&aliases_, item.value(), kStored)
                    : formats::ReadPropertiesDocuments(item.value(), kStored);
    }
    if (!all.ok()) return all;
    return formats::SelectDocuments(*std::move(all), profiles_, &named_profiles_);
  }
  absl::StatusOr<Node> only = OnlyDocumentOf(item);
  if (!only.ok()) return only.status();
  std::vector<Node> documents;
  documents.push_back(*std::move(only));
  return documents;
}

bool SourceReader::FlattenDocuments(const std::vector<Node>& documents, const v1::ConfigItem& item,
                                    Properties* out) {
  const bool is_file = IsWholeFile(item);
  std::vector<Properties> layers;
  for (auto document = documents.rbegin(); document != documents.rend(); ++document) {
    // An empty document sets nothing, but an item that is only null is an empty property.
    if (document->IsNull() && (is_file || documents.size() > 1)) continue;
    BeginDocument(is_file ? 0 : item.key().size());
    // The key of a whole file is no prefix. Spring names a root that is no map "document".
    const std::string prefix = !is_file ? item.key() : document->IsMap() ? "" : "document";
    if (!Flatten(*document, {prefix}, &layers.emplace_back())) return false;
  }
  // Items arrive in the order of their keys, so the item db.port replaces the port within the item db.
  for (auto& [key, property] : MergeLayers(std::move(layers))) SetProperty(key, std::move(property), out);
  return true;
}

void SourceReader::BeginDocument(size_t item_bytes) {
  place_.item_bytes = item_bytes;
  place_.document += order_ == DocumentOrder::kStrongestFirst ? 1 : -1;
}

bool SourceReader::Count(size_t bytes) {
  bytes_ += bytes;
  return bytes_ <= kMaxAnswerBytes && ++values_ <= kMaxAnswerValues;
}

void SourceReader::AddProperty(const std::string& key, Property property, Properties* out) {
  ++place_.index;
  property.place = place_;
  SetProperty(key, std::move(property), out);
}

bool SourceReader::Flatten(const Node& node, const Branch& branch, Properties* out) {
  if (!Count(branch.key.size() + node.text.size())) return false;
  const bool is_in_file = place_.item_bytes == 0;
  if (node.children.empty() && !node.IsMap()) {
    Property property = PropertyOf(node, is_in_file);
    property.map_bytes = branch.map_bytes;
    AddProperty(branch.key, std::move(property), out);
  }
  for (size_t i = 0; i < node.children.size(); ++i) {
    const Node& child = node.children[i];
    Branch below = branch;
    if (node.IsList()) {
      absl::StrAppend(&below.key, "[", i, "]");
      below.is_in_list = true;
    } else {
      const bool has_brackets = child.key.starts_with('[');
      absl::StrAppend(&below.key, branch.key.empty() || has_brackets ? "" : ".", child.key);
      if (has_brackets && is_in_file && !branch.is_in_list) below.map_bytes = below.key.size();
    }
    if (!Flatten(child, below, out)) return false;
  }
  return true;
}

}  // namespace cairn::server::spring
