#include "server/services/config/schema/schema_references.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/escapes.h"
#include "common/message_text.h"

namespace cairn::server {

using nlohmann::json;

namespace {

// Longer ids cannot be referred to. Each relative id copies its base, so this bounds the memory.
constexpr size_t kLongestSchemaUri = 2'000;

// Returns `path` from the root, without empty segments, "." and "..". std::filesystem would allocate each
// segment, which takes seconds for many ids below a long base.
std::string WithoutDotSegments(std::string_view path) {
  std::string normal = "/";
  for (size_t begin = 0, end = 0; begin <= path.size(); begin = end + 1) {
    for (end = begin; end < path.size() && path[end] != '/';) ++end;
    const std::string_view segment = path.substr(begin, end - begin);
    if (segment == "..") {
      if (normal.size() > 1) normal.resize(normal.rfind('/', normal.size() - 2) + 1);
    } else if (!segment.empty() && segment != ".") {
      normal.append(path.substr(begin, segment.size() + 1));
    }
  }
  return normal;
}

// Resolves a URI reference without a fragment against `base`.
std::string ResolveSchemaUri(const std::string& base, const std::string& reference) {
  if (reference.empty()) return base;
  if (reference.find(':') < reference.find('/')) return reference;
  const size_t authority = base.find("://");
  const size_t path =
      authority == std::string::npos ? 0 : std::min(base.find('/', authority + 3), base.size());
  const std::string file = base.substr(path);
  const std::string folder = reference.starts_with('/') ? "" : file.substr(0, file.rfind('/') + 1);
  return base.substr(0, path) + WithoutDotSegments(folder + reference);
}

// Returns the URI before the # and the decoded fragment.
std::pair<std::string, std::string> SplitFragment(const std::string& uri) {
  const size_t mark = uri.find('#');
  return {uri.substr(0, mark), mark == std::string::npos ? "" : PercentDecode(uri.substr(mark + 1))};
}

const json* FollowPointer(const json& document, const std::string& pointer) {
  try {
    return &document.at(json::json_pointer(pointer));
  } catch (const json::exception&) {
    return nullptr;
  }
}

}  // namespace

SchemaReferences::SchemaReferences(const json& root, std::string id_keyword)
    : root_(root), id_keyword_(std::move(id_keyword)) {
  Index(root, &resources_.emplace("", &root).first->first);
}

void SchemaReferences::Index(const json& schema, const std::string* base) {
  if (schema.is_array()) {
    for (const json& element : schema) Index(element, base);
  }
  if (!schema.is_object()) return;
  if (const auto id = schema.find(id_keyword_); id != schema.end() && id->is_string()) {
    const auto [uri, anchor] = SplitFragment(id->get<std::string>());
    const std::string resolved = ResolveSchemaUri(*base, uri);
    if (resolved.size() <= kLongestSchemaUri) base = &resources_.emplace(resolved, &schema).first->first;
    if (!anchor.empty()) anchors_[base].emplace(anchor, &schema);
  }
  bases_[&schema] = base;
  for (const auto& [word, value] : schema.items()) {
    if ((word == "$anchor" || word == "$dynamicAnchor") && value.is_string()) {
      anchors_[base].emplace(value.get<std::string>(), &schema);
    } else if (word == "properties" || word == "patternProperties" || word == "$defs" ||
               word == "definitions" || word == "dependentSchemas" || word == "dependencies") {
      for (const json& member : value) Index(member, base);
    } else if (word != "const" && word != "enum" && word != "default" && word != "examples") {
      Index(value, base);
    }
  }
}

absl::StatusOr<const json*> SchemaReferences::Resolve(const json& from, const std::string& reference) const {
  const auto refuse = [&](const char* why) {
    return absl::InvalidArgumentError(
        absl::StrCat("$ref ", QuotedInMessage(reference), " leads ", why, ": refer to #/definitions/…"));
  };
  const auto [uri, fragment] = SplitFragment(reference);
  const auto base = bases_.find(&from);
  const auto resource = resources_.find(ResolveSchemaUri(base == bases_.end() ? "" : *base->second, uri));
  if (resource == resources_.end()) return refuse("out of it");
  if (fragment.empty() || fragment.starts_with('/')) {
    const json* target = FollowPointer(*resource->second, fragment);
    // Some generators give every subschema an id and still mean the root by "#/…".
    if (target == nullptr && uri.empty()) target = FollowPointer(root_, fragment);
    if (target != nullptr) return target;
  } else if (const auto anchors = anchors_.find(&resource->first); anchors != anchors_.end()) {
    if (const auto found = anchors->second.find(fragment); found != anchors->second.end())
      return found->second;
  }
  return refuse("nowhere");
}

}  // namespace cairn::server
