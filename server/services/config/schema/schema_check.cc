#include "server/services/config/schema/schema_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/message_text.h"
#include "common/utf8.h"
#include "server/services/config/schema/exact_number.h"
#include "server/services/config/schema/schema_budget.h"

namespace cairn::server {

using nlohmann::json;

namespace {

// A name inside a document can be as long as the document, so it is cut between two characters.
std::string NameInProblem(const std::string& name) {
  constexpr size_t kShownNameBytes = 256;
  if (name.size() <= kShownNameBytes) return MessageText(name);
  return MessageText(CutText(name, kShownNameBytes)) + "…";
}

// One pass over a document. Clients may match the wording and order of the problems, so both equal those of
// the flat rules (validation.h).
class SchemaChecker {
 public:
  // A checker that does not report stops at the first problem.
  explicit SchemaChecker(bool reports) : reports_(reports) {}

  bool Check(const SchemaNode& node, const json& value) {
    if (value.is_discarded()) return true;
    if (!budget_.Spend(depth_ < SchemaBudget::kMaxDepth ? SchemaBudget::kStepsPerVisit
                                                        : SchemaBudget::kMaxSteps))
      return false;
    if (node.is_false) return Problem("The schema allows no value here.");
    ++depth_;
    bool fits = true;
    for (const auto part :
         {&SchemaChecker::CheckAllOf, &SchemaChecker::CheckAnyOf, &SchemaChecker::CheckLiterals,
          &SchemaChecker::CheckContains, &SchemaChecker::CheckDependencies, &SchemaChecker::CheckElements,
          &SchemaChecker::CheckCondition, &SchemaChecker::CheckNumber, &SchemaChecker::CheckSize,
          &SchemaChecker::CheckNot, &SchemaChecker::CheckOneOf, &SchemaChecker::CheckMembers,
          &SchemaChecker::CheckNames, &SchemaChecker::CheckType, &SchemaChecker::CheckUnique,
          &SchemaChecker::CheckPattern}) {
      if (!Continue((this->*part)(node, value), &fits)) break;
    }
    --depth_;
    return fits;
  }

  const SchemaBudget& budget() const { return budget_; }
  SchemaFaults TakeFaults() { return std::move(faults_); }
  std::string Problems() const {
    const std::string named = absl::StrJoin(problems_, "; ");
    return count_ > problems_.size() ? absl::StrCat(named, "; ", count_ - problems_.size(), " more") : named;
  }

 private:
  static constexpr size_t kNamedProblems = 10;

  struct Step {
    const std::string* name = nullptr;  // null for an element of an array
    size_t index = 0;
  };

  // --- Problems ---

  // Records `result` in `fits`. Returns whether the remaining checks are needed.
  bool Continue(bool result, bool* fits) const {
    *fits = *fits && result && !budget_.exhausted();
    return *fits || (reports_ && !budget_.exhausted());
  }

  // Always returns false.
  template <typename... Parts>
  bool Problem(const Parts&... parts) {
    if (!reports_ || budget_.exhausted() || ++count_ > kNamedProblems) return false;
    std::string path;
    for (const Step& step : path_) {
      if (problems_.empty())
        absl::StrAppend(&faults_.first_path, step.name == nullptr ? absl::StrCat(step.index) : *step.name,
                        ".");
      absl::StrAppend(&path, "[", step.name == nullptr ? absl::StrCat(step.index) : NameInProblem(*step.name),
                      "]");
    }
    budget_.Spend(path.size());
    problems_.push_back(absl::StrCat(path.empty() ? "the release" : path, ": ", parts...));
    return false;
  }

  // Formats a name only if a problem will show it.
  std::string Name(const std::string& name) const {
    return reports_ && count_ < kNamedProblems ? NameInProblem(name) : "";
  }

  bool Satisfies(const SchemaNode& node, const json& value) {
    const bool reported = std::exchange(reports_, false);
    const bool fits = Check(node, value);
    reports_ = reported;
    return fits;
  }

  bool CheckChild(const SchemaNode& node, const json& child, Step step) {
    path_.push_back(step);
    const bool fits = Check(node, child);
    path_.pop_back();
    if (!fits && reports_ && path_.empty() && step.name != nullptr) faults_.names.insert(*step.name);
    return fits;
  }

  // --- Combinations ---

  bool CheckEach(const std::vector<const SchemaNode*>& nodes, const json& value) {
    bool fits = true;
    for (size_t i = 0; i < nodes.size(); ++i) {
      if (!Continue(Check(*nodes[i], value) || Problem("Failed to validate against child schema #", i, "."),
                    &fits))
        break;
    }
    return fits;
  }

  bool CheckAllOf(const SchemaNode& node, const json& value) {
    bool fits = true;
    if (node.reference != nullptr && !Continue(Check(*node.reference, value), &fits)) return false;
    return CheckEach(node.all_of, value) && fits;
  }

  bool CheckAnyOf(const SchemaNode& node, const json& value) {
    if (!node.any_of.has_value()) return true;
    for (const SchemaNode* choice : *node.any_of) {
      if (Satisfies(*choice, value)) return true;
    }
    if (reports_) CheckEach(*node.any_of, value);
    return Problem("Failed to validate against any schemas allowed by anyOf constraint.");
  }

  bool CheckOneOf(const SchemaNode& node, const json& value) {
    if (!node.one_of.has_value()) return true;
    const auto satisfied = std::count_if(node.one_of->begin(), node.one_of->end(),
                                         [&](const SchemaNode* choice) { return Satisfies(*choice, value); });
    if (satisfied == 1) return true;
    if (satisfied > 1) return Problem("Failed to validate against exactly one child schema.");
    if (reports_) CheckEach(*node.one_of, value);
    return Problem("Failed to validate against any child schemas allowed by oneOf constraint.");
  }

  bool CheckNot(const SchemaNode& node, const json& value) {
    return node.negated == nullptr || !Satisfies(*node.negated, value) ||
           Problem("Target should not validate against schema specified in 'not' constraint.");
  }

  bool CheckCondition(const SchemaNode& node, const json& value) {
    if (node.condition == nullptr) return true;
    const SchemaNode* branch = Satisfies(*node.condition, value) ? node.then : node.otherwise;
    return branch == nullptr || Check(*branch, value) ||
           Problem("Failed to validate against a conditional schema set by if-then-else constraints.");
  }

  // --- Single values ---

  std::string Canonical(const json& value) {
    uint64_t values = 0;
    std::string text = CanonicalJson(value, &values);
    budget_.Spend(values * SchemaBudget::kStepsPerVisit);
    budget_.Read(text.size());
    return text;
  }

  ExactNumber Number(const json& value) {
    if (value.is_binary()) budget_.Spend(value.get_binary().size());
    return ExactNumber(value);
  }

  bool CheckLiterals(const SchemaNode& node, const json& value) {
    if (!node.constant.has_value() && !node.choices.has_value()) return true;
    const bool may_match =
        !value.is_structured() ||
        (node.literal_types & (value.is_array() ? SchemaNode::kArray : SchemaNode::kObject)) != 0;
    const std::string text = may_match ? Canonical(value) : "";
    const bool fits = !node.constant.has_value() || text == *node.constant ||
                      Problem("Failed to match expected value set by 'const' constraint.");
    return (!node.choices.has_value() || node.choices->contains(text) ||
            Problem("Failed to match against any enum values.")) &&
           fits;
  }

  bool HasType(const SchemaNode& node, unsigned types, const json& value) {
    if (value.is_null()) return (types & SchemaNode::kNull) != 0;
    if (value.is_boolean()) return (types & SchemaNode::kBoolean) != 0;
    if (value.is_string()) return (types & SchemaNode::kString) != 0;
    if (value.is_array()) return (types & SchemaNode::kArray) != 0;
    if (value.is_object()) return (types & SchemaNode::kObject) != 0;
    if ((types & SchemaNode::kNumber) != 0) return true;
    if ((types & SchemaNode::kInteger) == 0 || (node.integer_by_spelling && value.is_number_float()))
      return false;
    return value.is_number_integer() || Number(value).is_integer();
  }

  bool CheckType(const SchemaNode& node, const json& value) {
    return !node.types.has_value() || HasType(node, *node.types, value) ||
           Problem("Value type not permitted by 'type' constraint.");
  }

  bool CheckNumber(const SchemaNode& node, const json& value) {
    if (!ExactNumber::IsNumber(value)) return true;
    if (node.minima.empty() && node.maxima.empty() && !node.divisor.has_value()) return true;
    const ExactNumber number = Number(value);
    bool fits = true;
    const auto check = [&](const SchemaNode::Limit& limit, int side, const char* relation) {
      const int order = number.is_nan() ? -side : number.Compare(limit.value);
      if (order == side || (order == 0 && !limit.exclusive)) return;
      fits = Problem("Expected number ", relation, limit.exclusive ? " " : " or equal to ", limit.shown);
    };
    for (const SchemaNode::Limit& limit : node.maxima) check(limit, -1, "less than");
    for (const SchemaNode::Limit& limit : node.minima) check(limit, 1, "greater than");
    if (node.divisor.has_value() && !number.IsMultipleOf(node.divisor->value)) {
      fits = Problem("Value should be a multiple of ", node.divisor->shown);
    }
    return fits;
  }

  bool CheckRange(const SchemaNode::Range& range, uint64_t size, const char* subject, const char* unit) {
    if (size > range.max) return Problem(subject, " no more than ", range.max, unit);
    return size >= range.min || Problem(subject, " no fewer than ", range.min, unit);
  }

  bool CheckSize(const SchemaNode& node, const json& value) {
    if (value.is_array())
      return CheckRange(node.item_count, value.size(), "Array should contain", " elements.");
    if (value.is_object())
      return CheckRange(node.property_count, value.size(), "Object should have", " properties.");
    if (!value.is_string() || (node.length.min == 0 && node.length.max == UINT64_MAX)) return true;
    const auto& text = value.get_ref<const std::string&>();
    budget_.Read(text.size());
    uint64_t characters = 0;
    int continuing = 0;  // In text that is not UTF-8, a character still has at most four bytes.
    for (const char c : text) {
      continuing = (static_cast<unsigned char>(c) & 0xc0) == 0x80 ? (continuing + 1) % 4 : 0;
      if (continuing == 0) ++characters;
    }
    return CheckRange(node.length, characters, "String should be", " characters in length.");
  }

  bool CheckPattern(const SchemaNode& node, const json& value) {
    return node.pattern == nullptr || !value.is_string() ||
           budget_.Matches(*node.pattern, value.get_ref<const std::string&>()) ||
           Problem("does not match the pattern ", node.pattern->text());
  }

  // --- Arrays ---

  bool CheckElements(const SchemaNode& node, const json& value) {
    if (!value.is_array()) return true;
    bool fits = true;
    for (size_t i = 0; i < value.size(); ++i) {
      const SchemaNode* element = i < node.prefix_items.size() ? node.prefix_items[i] : node.other_items;
      if (element == nullptr) break;
      const bool result = CheckChild(*element, value[i], {.index = i}) ||
                          Problem("Failed to validate item #", i, " in array.");
      if (!Continue(result, &fits)) break;
    }
    return fits;
  }

  bool CheckContains(const SchemaNode& node, const json& value) {
    if (node.contains == nullptr || !value.is_array()) return true;
    const auto found = std::count_if(value.begin(), value.end(),
                                     [&](const json& element) { return Satisfies(*node.contains, element); });
    if (found == 0 && node.contained.min == 1) {
      return Problem("Failed to any values against subschema in 'contains' constraint.");
    }
    return CheckRange(node.contained, static_cast<uint64_t>(found), "Array should contain",
                      " elements that match 'contains'.");
  }

  bool CheckUnique(const SchemaNode& node, const json& value) {
    if (!node.unique_items || !value.is_array()) return true;
    bool fits = true;
    std::map<std::string, size_t> seen;
    for (size_t i = 0; i < value.size(); ++i) {
      const auto [first, is_new] = seen.emplace(Canonical(value[i]), i);
      const bool result = is_new || Problem("Elements at indexes #", first->second, " and #", i,
                                            " violate uniqueness constraint.");
      if (!Continue(result, &fits)) break;
    }
    return fits;
  }

  // --- Objects ---

  bool Has(const json& object, const std::string& name) {
    return budget_.Read(name.size()) && object.contains(name);
  }

  // Checks a member against `properties` and `patternProperties`. Sets `described` if either applies.
  bool CheckMember(const SchemaNode& node, const std::string& name, const json& member, bool* described) {
    bool fits = budget_.Read(name.size());
    const auto named = node.properties.find(name);
    *described = named != node.properties.end();
    if (*described && !CheckChild(*named->second, member, {.name = &name})) {
      fits = Problem("Failed to validate against schema associated with property name '", Name(name), "'.");
    }
    for (const auto& [pattern, child] : node.pattern_properties) {
      if (!budget_.Matches(*pattern, name)) continue;
      *described = true;
      if (!CheckChild(*child, member, {.name = &name})) {
        fits = Problem("Failed to validate against schema associated with pattern '", pattern->text(), "'.");
      }
    }
    return fits;
  }

  bool CheckMembers(const SchemaNode& node, const json& value) {
    if (!value.is_object()) return true;
    if (node.properties.empty() && node.pattern_properties.empty() && node.other_properties == nullptr)
      return true;
    bool fits = true;
    std::vector<std::pair<const std::string*, const json*>> others;
    for (const auto& [name, member] : value.get_ref<const json::object_t&>()) {
      bool described = false;
      if (!Continue(CheckMember(node, name, member, &described), &fits)) return false;
      if (!described && node.other_properties != nullptr) others.emplace_back(&name, &member);
    }
    for (const auto& [name, member] : others) {
      if (node.other_properties->is_false) {
        return Problem(
            "Object contains a property that could not be validated using 'properties' or "
            "'additionalProperties' constraints: '",
            Name(*name), "'.");
      }
      const bool result = CheckChild(*node.other_properties, *member, {.name = name}) ||
                          Problem("Failed to validate against additional properties schema");
      if (!Continue(result, &fits)) break;
    }
    return fits;
  }

  bool CheckNames(const SchemaNode& node, const json& value) {
    if (!value.is_object()) return true;
    bool fits = true;
    if (node.property_names != nullptr) {
      for (const auto& [name, member] : value.get_ref<const json::object_t&>()) {
        const bool result = (budget_.Read(name.size()) && Satisfies(*node.property_names, name)) ||
                            Problem("The name '", Name(name), "' does not match 'propertyNames'.");
        if (!Continue(result, &fits)) return false;
      }
    }
    for (const std::string& name : node.required) {
      if (!Continue(Has(value, name) || Problem("Missing required property '", Name(name), "'."), &fits))
        break;
    }
    return fits;
  }

  bool CheckDependencies(const SchemaNode& node, const json& value) {
    if (!value.is_object()) return true;
    bool fits = true;
    for (const auto& [name, needed] : node.dependent_required) {
      if (!Has(value, name)) continue;
      for (const std::string& other : needed) {
        if (!Continue(Has(value, other) || Problem("Missing dependency '", Name(other), "'."), &fits))
          return false;
      }
    }
    for (const auto& [name, dependent] : node.dependent_schemas) {
      if (!Has(value, name)) continue;
      if (!Continue(Check(*dependent, value) || Problem("Failed to validate against dependent schema."),
                    &fits))
        break;
    }
    return fits;
  }

  bool reports_;
  SchemaBudget budget_;
  int depth_ = 0;
  std::vector<Step> path_;
  std::vector<std::string> problems_;
  size_t count_ = 0;  // of all problems, named or not
  SchemaFaults faults_;
};

}  // namespace

bool CanReplace(const std::vector<const SchemaNode*>& schemas, const json& former, const json& next) {
  SchemaChecker of_former(/*reports=*/false), of_next(/*reports=*/false);
  return std::ranges::all_of(schemas, [&](const SchemaNode* node) {
    const SchemaBudget had = of_former.budget(), has = of_next.budget();
    const bool are_alike = of_former.Check(*node, former) == of_next.Check(*node, next);
    const auto grows = [&](auto spent) {
      return (of_next.budget().*spent)() - (has.*spent)() > (of_former.budget().*spent)() - (had.*spent)();
    };
    return are_alike && !of_former.budget().exhausted() && !grows(&SchemaBudget::steps) &&
           !grows(&SchemaBudget::match_steps);
  });
}

absl::Status CheckDocument(const JsonSchema& schema, const json& document, SchemaFaults* faults) {
  SchemaChecker judge(/*reports=*/false);
  const bool fits = judge.Check(schema.root(), document);
  if (fits || judge.budget().exhausted()) return judge.budget().status();
  // The second pass has its own budget, so the cost of the messages never decides the verdict.
  SchemaChecker reporter(/*reports=*/true);
  reporter.Check(schema.root(), document);
  if (faults != nullptr) *faults = reporter.TakeFaults();
  const std::string problems = reporter.Problems();
  if (problems.empty()) {
    return absl::FailedPreconditionError(
        "the release breaks its schema, and is too large for saying where: check its items one by one");
  }
  return absl::FailedPreconditionError(absl::StrCat("the release breaks its schema: ", problems));
}

}  // namespace cairn::server
