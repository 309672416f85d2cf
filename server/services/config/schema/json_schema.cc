#include "server/services/config/schema/json_schema.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/services/config/schema/schema_references.h"

namespace cairn::server {

using nlohmann::json;

namespace {

constexpr size_t kMaxInPlaceDepth = 200;

enum class SchemaDraft : uint8_t { kUnnamed, k4, k6Or7, kSince2019, kUnknown };

SchemaDraft DraftOf(const json& schema) {
  const auto named = schema.find("$schema");
  if (named == schema.end() || !named->is_string()) return SchemaDraft::kUnnamed;
  const auto is = [&](const char* name) {
    return absl::StrContains(named->get_ref<const std::string&>(),
                             absl::StrCat("json-schema.org/draft", name));
  };
  if (is("-03") || is("-04")) return SchemaDraft::k4;
  if (is("-0")) return SchemaDraft::k6Or7;
  if (is("/2019-09") || is("/2020-12")) return SchemaDraft::kSince2019;
  return is("/20") ? SchemaDraft::kUnknown : SchemaDraft::kUnnamed;
}

double ApproximateNumber(const json& number) {
  if (!number.is_binary()) return number.get<double>();
  return std::strtod(std::string(number.get_binary().begin(), number.get_binary().end()).c_str(), nullptr);
}

unsigned LiteralType(const json& value) {
  if (value.is_null()) return SchemaNode::kNull;
  if (value.is_array()) return SchemaNode::kArray;
  return value.is_object() ? unsigned{SchemaNode::kObject} : 0U;
}

void AppendCanonical(const json& value, uint64_t* values, std::string* text) {
  ++*values;
  if (ExactNumber::IsNumber(value)) {
    absl::StrAppend(text, "#", ExactNumber(value).Canonical(), ";");
  } else if (value.is_string()) {
    const auto& string = value.get_ref<const std::string&>();
    absl::StrAppend(text, "s", string.size(), ":", string);
  } else if (value.is_array()) {
    *text += '[';
    for (const json& element : value) AppendCanonical(element, values, text);
    *text += ']';
  } else if (value.is_object()) {
    *text += '{';
    for (const auto& [name, member] : value.get_ref<const json::object_t&>()) {
      absl::StrAppend(text, name.size(), ":", name);
      AppendCanonical(member, values, text);
    }
    *text += '}';
  } else if (value.is_boolean()) {
    *text += value.get<bool>() ? 't' : 'f';
  } else {
    *text += 'n';
  }
}

}  // namespace

std::string CanonicalJson(const json& value, uint64_t* values) {
  std::string text;
  AppendCanonical(value, values, &text);
  return text;
}

std::vector<const SchemaNode*> SchemaNode::InPlace() const {
  std::vector<const SchemaNode*> nodes = all_of;
  if (any_of.has_value()) nodes.insert(nodes.end(), any_of->begin(), any_of->end());
  if (one_of.has_value()) nodes.insert(nodes.end(), one_of->begin(), one_of->end());
  for (const auto& [name, node] : dependent_schemas) nodes.push_back(node);
  for (const SchemaNode* node : {reference, negated, condition, then, otherwise}) {
    if (node != nullptr) nodes.push_back(node);
  }
  return nodes;
}

// Reads each schema object once. It works from a queue, so chains of references use no stack.
class JsonSchema::Reader {
 public:
  Reader(const json& document, bool is_stored, JsonSchema* schema)
      : draft_(DraftOf(document)),
        references_(document, draft_ == SchemaDraft::k4 ? "id" : "$id"),
        schema_(schema),
        compiler_(is_stored) {
    Subschema(document);
  }

  absl::Status Run() {
    for (size_t next = 0; next < sources_.size() && status_.ok(); ++next) {
      ReadNode(*sources_[next], &schema_->nodes_[next]);
    }
    for (const SchemaNode& node : schema_->nodes_) InPlaceDepth(node, 1);
    return status_;
  }

 private:
  void Refuse(const std::string& why) {
    if (status_.ok()) status_ = absl::InvalidArgumentError("the schema is not taken: " + why);
  }
  // Refuses the current keyword unless `holds`.
  bool Expect(bool holds, const char* what) {
    if (!holds) Refuse(absl::StrCat(word_, " must be ", what));
    return holds;
  }

  const SchemaNode* Subschema(const json& source) {
    Expect(source.is_object() || source.is_boolean(), "made of schemas: objects, true or false");
    const SchemaNode*& node = known_[&source];
    if (node == nullptr) {
      node = &schema_->nodes_.emplace_back();
      sources_.push_back(&source);
    }
    return node;
  }
  std::vector<const SchemaNode*> Subschemas(const json& list) {
    std::vector<const SchemaNode*> nodes;
    if (!Expect(list.is_array(), "a list of schemas")) return nodes;
    nodes.reserve(list.size());
    for (const json& source : list) nodes.push_back(Subschema(source));
    return nodes;
  }

  void ReadNode(const json& source, SchemaNode* node) {
    if (source.is_boolean()) {
      node->is_false = !source.get<bool>();
      return;
    }
    // Up to draft 7, the keywords beside $ref have no effect.
    SchemaNode unused;
    const bool reference_alone =
        (draft_ == SchemaDraft::k4 || draft_ == SchemaDraft::k6Or7) && source.contains("$ref");
    for (const auto& [word, value] : source.get_ref<const json::object_t&>()) {
      word_ = word;
      SchemaNode* target = reference_alone && word != "$ref" ? &unused : node;
      ReadCoreKeyword(source, value, target);
      ReadCombiningKeyword(source, value, target);
      ReadValueKeyword(value, target);
      ReadNumberKeyword(source, value, target);
      ReadArrayKeyword(source, value, target);
      ReadObjectKeyword(value, target);
    }
  }

  void ReadCoreKeyword(const json& source, const json& value, SchemaNode* node) {
    if (word_ == "$ref" && Expect(value.is_string(), "a string")) {
      const absl::StatusOr<const json*> target = references_.Resolve(source, value.get<std::string>());
      if (!target.ok()) return Refuse(std::string(target.status().message()));
      node->reference = Subschema(**target);
    } else if ((word_ == "$defs" || word_ == "definitions") && value.is_object()) {
      for (const json& definition : value) {
        if (definition.is_object()) Subschema(definition);
      }
    } else if (word_ == "$schema" && DraftOf(source) == SchemaDraft::kUnknown) {
      Refuse("$schema names an unknown draft: use 4, 6, 7, 2019-09 or 2020-12");
    } else if (word_ == "unevaluatedProperties") {
      Refuse("cairn cannot enforce unevaluatedProperties: use additionalProperties");
    } else if (word_ == "unevaluatedItems") {
      Refuse("cairn cannot enforce unevaluatedItems: use items");
    } else if (word_ == "$dynamicRef" || word_ == "$recursiveRef") {
      Refuse(absl::StrCat("cairn cannot enforce ", word_, ": use $ref"));
    } else if (word_ == "divisibleBy" ||
               (draft_ == SchemaDraft::k4 && (word_ == "extends" || word_ == "disallow"))) {
      Refuse(absl::StrCat("cairn cannot enforce ", word_, " of draft 3: use the keywords of a later draft"));
    }
  }

  void ReadCombiningKeyword(const json& source, const json& value, SchemaNode* node) {
    if (word_ == "allOf") node->all_of = Subschemas(value);
    if (word_ == "anyOf") node->any_of = Subschemas(value);
    if (word_ == "oneOf") node->one_of = Subschemas(value);
    if (word_ == "not") node->negated = Subschema(value);
    if (word_ == "if") node->condition = Subschema(value);
    if (word_ == "then" && source.contains("if")) node->then = Subschema(value);
    if (word_ == "else" && source.contains("if")) node->otherwise = Subschema(value);
  }

  void ReadValueKeyword(const json& value, SchemaNode* node) {
    uint64_t values = 0;
    if (word_ == "type") {
      node->types = 0;
      // Iterating over a single string yields that string.
      if (Expect(value.is_string() || value.is_array(), "a type name or a list of type names")) {
        for (const json& name : value) *node->types |= TypeNamed(name);
      }
      node->integer_by_spelling = draft_ == SchemaDraft::k4;
    } else if (word_ == "const") {
      node->constant = CanonicalJson(value, &values);
      node->literal_types |= LiteralType(value);
    } else if (word_ == "enum" && Expect(value.is_array(), "a list")) {
      node->choices.emplace();
      for (const json& choice : value) {
        node->choices->insert(CanonicalJson(choice, &values));
        node->literal_types |= LiteralType(choice);
      }
    } else if (word_ == "pattern" && Expect(value.is_string(), "a string")) {
      node->pattern = Pattern(value.get<std::string>());
    }
    ReadRange("Length", value, &node->length);
  }

  void ReadNumberKeyword(const json& source, const json& value, SchemaNode* node) {
    const bool is_lower = word_ == "minimum" || word_ == "exclusiveMinimum";
    if (word_ == "multipleOf") {
      if (!Expect(ExactNumber::IsNumber(value) && ExactNumber(value).sign() > 0, "a number above 0")) return;
      Expect(ExactNumber(value).digits() <= ExactNumber::kMaxDivisorDigits, "a number of at most 36 digits");
      node->divisor = {ExactNumber(value),
                       value.is_number_integer() ? value.dump() : std::to_string(ApproximateNumber(value))};
    } else if (is_lower || word_ == "maximum" || word_ == "exclusiveMaximum") {
      const bool is_exclusive = word_.starts_with("exclusive");
      if (is_exclusive && value.is_boolean()) {
        Expect(draft_ == SchemaDraft::k4 || draft_ == SchemaDraft::kUnnamed,
               "a number: true and false belong to draft 4, and $schema names a later draft");
        Expect(source.contains(is_lower ? "minimum" : "maximum"),
               "a number, or as in draft 4 a boolean beside minimum or maximum");
      } else if (Expect(ExactNumber::IsNumber(value), "a number")) {
        const auto flag = source.find(is_lower ? "exclusiveMinimum" : "exclusiveMaximum");
        const bool flagged = flag != source.end() && flag->is_boolean() && flag->get<bool>();
        (is_lower ? node->minima : node->maxima)
            .push_back(
                {ExactNumber(value), std::to_string(ApproximateNumber(value)), is_exclusive || flagged});
      }
    }
  }

  void ReadArrayKeyword(const json& source, const json& value, SchemaNode* node) {
    if (word_ == "prefixItems") {
      node->prefix_items = Subschemas(value);
    } else if (word_ == "items" && value.is_array()) {
      Expect(!source.contains("prefixItems"), "one schema if prefixItems is present");
      node->prefix_items = Subschemas(value);
      if (source.contains("additionalItems")) node->other_items = Subschema(source.at("additionalItems"));
    } else if (word_ == "items") {
      node->other_items = Subschema(value);
    } else if (word_ == "contains") {
      node->contains = Subschema(value);
    } else if (word_ == "uniqueItems" && Expect(value.is_boolean(), "true or false")) {
      node->unique_items = value.get<bool>();
    }
    ReadRange("Items", value, &node->item_count);
    ReadRange("Contains", value, &node->contained);
  }

  void ReadObjectKeyword(const json& value, SchemaNode* node) {
    if (word_ == "properties" && Expect(value.is_object(), "an object")) {
      for (const auto& [name, member] : value.items()) node->properties[name] = Subschema(member);
    } else if (word_ == "patternProperties" && Expect(value.is_object(), "an object")) {
      for (const auto& [text, member] : value.items()) {
        node->pattern_properties.emplace_back(Pattern(text), Subschema(member));
      }
    } else if (word_ == "additionalProperties") {
      node->other_properties = Subschema(value);
    } else if (word_ == "propertyNames") {
      node->property_names = Subschema(value);
    } else if (word_ == "required") {
      node->required = Names(value);
    } else if ((word_ == "dependencies" || word_ == "dependentRequired" || word_ == "dependentSchemas") &&
               Expect(value.is_object(), "an object")) {
      for (const auto& [name, member] : value.items()) {
        if (word_ == "dependentRequired" || (word_ == "dependencies" && member.is_array())) {
          node->dependent_required.emplace_back(name, Names(member));
        } else {
          node->dependent_schemas.emplace_back(name, Subschema(member));
        }
      }
    }
    ReadRange("Properties", value, &node->property_count);
  }

  // Reads the keywords "min" + subject and "max" + subject.
  void ReadRange(std::string_view subject, const json& value, SchemaNode::Range* range) {
    const bool is_min = word_.starts_with("min");
    if ((!is_min && !word_.starts_with("max")) || word_.substr(3) != subject) return;
    if (!Expect(
            ExactNumber::IsNumber(value) && ExactNumber(value).is_integer() && ExactNumber(value).sign() >= 0,
            "an integer that is not negative")) {
      return;
    }
    constexpr double kBeyondAnyCount = 1e15;
    (is_min ? range->min : range->max) =
        static_cast<uint64_t>(std::min(ApproximateNumber(value), kBeyondAnyCount));
  }

  std::set<std::string> Names(const json& list) {
    std::set<std::string> names;
    if (!Expect(list.is_array(), "a list of names")) return names;
    for (const json& name : list) {
      if (Expect(name.is_string(), "a list of names")) names.insert(name.get<std::string>());
    }
    return names;
  }

  unsigned TypeNamed(const json& name) {
    static constexpr std::pair<std::string_view, unsigned> kTypes[] = {
        {"null", SchemaNode::kNull},     {"boolean", SchemaNode::kBoolean}, {"integer", SchemaNode::kInteger},
        {"number", SchemaNode::kNumber}, {"string", SchemaNode::kString},   {"array", SchemaNode::kArray},
        {"object", SchemaNode::kObject}, {"any", SchemaNode::kAny}};
    for (const auto& [known, type] : kTypes) {
      if (name.is_string() && name.get_ref<const std::string&>() == known) return type;
    }
    Expect(false, "null, boolean, integer, number, string, array or object");
    return 0;
  }

  const SchemaPattern* Pattern(const std::string& text) {
    if (!status_.ok()) return nullptr;
    if (const auto known = schema_->patterns_.find(text); known != schema_->patterns_.end())
      return &known->second;
    absl::StatusOr<SchemaPattern> pattern = SchemaPattern::Compile(text, &compiler_);
    if (!pattern.ok()) {
      Refuse(std::string(pattern.status().message()));
      return nullptr;
    }
    return &schema_->patterns_.emplace(text, *std::move(pattern)).first->second;
  }

  // Returns the length of the longest chain of schemas that apply to the same value. A schema may refer to
  // itself only for a part of its value, because otherwise a check would never end.
  size_t InPlaceDepth(const SchemaNode& node, size_t above) {
    if (!status_.ok()) return 0;
    const auto [known, is_new] = depths_.emplace(&node, 0);
    if (!is_new) {
      if (known->second == 0) Refuse("a $ref leads in a circle without going into a property or an element");
      return known->second;
    }
    size_t depth = 1;
    if (above <= kMaxInPlaceDepth) {
      for (const SchemaNode* next : node.InPlace())
        depth = std::max(depth, 1 + InPlaceDepth(*next, above + 1));
    }
    if (std::max(above, depth) > kMaxInPlaceDepth) {
      Refuse(absl::StrCat("its schemas stand in each other more than ", kMaxInPlaceDepth,
                          " deep: make it flatter"));
    }
    return known->second = depth;
  }

  const SchemaDraft draft_;
  const SchemaReferences references_;
  JsonSchema* const schema_;
  std::vector<const json*> sources_;  // in the order of schema_->nodes_
  std::map<const json*, const SchemaNode*> known_;
  std::map<const SchemaNode*, size_t> depths_;  // 0 while the node is being visited
  std::string word_ = "the document";           // the keyword that is being read
  PatternCompiler compiler_;
  absl::Status status_;
};

absl::StatusOr<std::unique_ptr<const JsonSchema>> JsonSchema::Read(const json& document, bool is_stored) {
  if (!document.is_object()) {
    return absl::InvalidArgumentError("the schema is not taken: it must be a JSON object");
  }
  auto schema = std::make_unique<JsonSchema>();
  if (absl::Status status = Reader(document, is_stored, schema.get()).Run(); !status.ok()) return status;
  return std::unique_ptr<const JsonSchema>(std::move(schema));
}

}  // namespace cairn::server
