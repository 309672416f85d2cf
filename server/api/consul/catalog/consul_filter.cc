#include "server/api/consul/catalog/consul_filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace cairn::server {

// All children of a kAnd or kOr stand side by side, so that only what is counted by kMaxDepth recurses.
struct ConsulFilter::Node {
  enum class Kind { kAnd, kOr, kNot, kEqual, kContains, kMatches, kIsEmpty };
  Kind kind = Kind::kAnd;
  std::vector<Node> children;
  std::vector<std::string> path;  // of the selector
  std::string value;
  std::shared_ptr<const re2::RE2> pattern;
  // Of a match that is negated: below a list it asks whether any element does not match.
  bool negated = false;
  // What the field counts as if the entry omits it. Null below a map or a list.
  ConsulJson zero;
};

namespace {

constexpr int kMaxSlowParts = 64;

// Counts \p{…}, {n,m} and ranges that end beyond ASCII. RE2 takes up to 0.2 ms to read each, even if the part
// adds no instruction, as in (?i:\pL){0}.
int SlowPartsOf(std::string_view pattern) {
  int parts = 0;
  for (size_t at = 0; at + 1 < pattern.size(); ++at) {
    const std::string_view rest = pattern.substr(at);
    const auto next = static_cast<unsigned char>(rest[1]);
    const bool is_class = rest.starts_with("\\p") || rest.starts_with("\\P");
    const bool is_repeat = rest[0] == '{' && absl::ascii_isdigit(next);
    const bool is_range = rest[0] == '-' && (next >= 0x80 || next == '\\');
    if (is_class || is_repeat || is_range) ++parts;
  }
  return parts;
}

using Node = ConsulFilter::Node;
using Kind = Node::Kind;

constexpr int64_t kPatternBytes = 1 << 17;  // that its automaton may take

bool IsWordByte(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '/'; }

// --- What it says ---

class Parser {
 public:
  Parser(std::string_view text, const ConsulJson& sample) : text_(text), sample_(sample) {}

  absl::StatusOr<Node> Parse() {
    absl::StatusOr<Node> all = ParseOr(0);
    if (!all.ok()) return all;
    SkipSpace();
    if (at_ < text_.size()) return Wrong(at_, "\"and\", \"or\" or the end is wanted here");
    return all;
  }

 private:
  struct Operand {
    size_t begin = 0;
    std::string text;
    std::vector<std::string> path;  // empty: it can be a value only
  };

  static absl::Status Wrong(size_t at, std::string_view what) {
    return absl::InvalidArgumentError(absl::StrCat("filter, at character ", at + 1, ": ", std::string(what)));
  }

  void SkipSpace() {
    while (at_ < text_.size() && absl::ascii_isspace(static_cast<unsigned char>(text_[at_]))) ++at_;
  }

  bool TakeSign(std::string_view sign) {
    SkipSpace();
    if (!text_.substr(at_).starts_with(sign)) return false;
    at_ += sign.size();
    return true;
  }

  bool TakeWord(std::string_view word) {
    SkipSpace();
    const std::string_view rest = text_.substr(at_);
    if (!rest.starts_with(word)) return false;
    if (rest.size() > word.size() && (IsWordByte(rest[word.size()]) || rest[word.size()] == '.'))
      return false;
    at_ += word.size();
    return true;
  }

  absl::StatusOr<Node> ParseOr(int depth) { return ParseRow(Kind::kOr, "or", depth); }

  absl::StatusOr<Node> ParseRow(Kind kind, std::string_view word, int depth) {
    Node row;
    row.kind = kind;
    do {
      absl::StatusOr<Node> next = kind == Kind::kOr ? ParseRow(Kind::kAnd, "and", depth) : ParseNot(depth);
      if (!next.ok()) return next;
      row.children.push_back(*std::move(next));
    } while (TakeWord(word));
    return row;
  }

  absl::StatusOr<Node> ParseNot(int depth) {
    SkipSpace();
    if (depth >= ConsulFilter::kMaxDepth) {
      return Wrong(at_,
                   absl::StrCat("more than ", ConsulFilter::kMaxDepth, " levels: use fewer parentheses"));
    }
    if (TakeWord("not")) {
      absl::StatusOr<Node> inner = ParseNot(depth + 1);
      if (!inner.ok()) return inner;
      Node negated;
      negated.kind = Kind::kNot;
      negated.children.push_back(*std::move(inner));
      return negated;
    }
    const size_t begin = at_;
    if (!TakeSign("(")) return ParseMatch();
    absl::StatusOr<Node> inner = ParseOr(depth + 1);
    if (inner.ok() && !TakeSign(")")) return Wrong(begin, "this parenthesis is not closed: add a \")\"");
    return inner;
  }

  absl::StatusOr<Node> ParseMatch() {
    absl::StatusOr<Operand> first = ParseOperand();
    if (!first.ok()) return first.status();
    Node match;
    SkipSpace();
    const size_t sign = at_;
    if (TakeWord("is")) {
      match.kind = Kind::kIsEmpty;
      match.negated = TakeWord("not");
      if (!TakeWord("empty")) return Wrong(at_, "\"empty\" is wanted after \"is\"");
      return Finish(std::move(match), *first, nullptr);
    }
    bool value_first = false;
    if (TakeSign("==") || TakeSign("!=")) {
      match.kind = Kind::kEqual;
      match.negated = text_[sign] == '!';
    } else {
      match.negated = TakeWord("not");
      match.kind = Kind::kContains;
      if (TakeWord("in")) {
        value_first = true;
      } else if (TakeWord("matches")) {
        match.kind = Kind::kMatches;
      } else if (!TakeWord("contains")) {
        return Wrong(sign, "an operator is wanted here: ==, !=, in, contains, matches, is empty, not in, …");
      }
    }
    const absl::StatusOr<Operand> second = ParseOperand();
    if (!second.ok()) return second.status();
    return value_first ? Finish(std::move(match), *second, &*first)
                       : Finish(std::move(match), *first, &*second);
  }

  // A selector, a number or a text.
  absl::StatusOr<Operand> ParseOperand() {
    SkipSpace();
    Operand operand;
    operand.begin = at_;
    if (at_ < text_.size() && (text_[at_] == '"' || text_[at_] == '`')) {
      absl::Status status = ParseText(&operand.text);
      if (!status.ok()) return status;
      return operand;
    }
    const bool is_name = at_ < text_.size() && absl::ascii_isalpha(static_cast<unsigned char>(text_[at_]));
    if (!is_name) {
      while (at_ < text_.size() && (absl::ascii_isdigit(static_cast<unsigned char>(text_[at_])) ||
                                    text_[at_] == '-' || text_[at_] == '.')) {
        ++at_;
      }
      operand.text = text_.substr(operand.begin, at_ - operand.begin);
      double number = 0;
      if (!absl::SimpleAtod(operand.text, &number)) {
        return Wrong(operand.begin, "a field or a value is wanted here: put texts into quotes");
      }
      return operand;
    }
    absl::Status status = ParsePath(&operand.path);
    if (!status.ok()) return status;
    operand.text = text_.substr(operand.begin, at_ - operand.begin);
    return operand;
  }

  absl::Status ParsePath(std::vector<std::string>* path) {
    while (true) {
      const size_t begin = at_;
      while (at_ < text_.size() && IsWordByte(text_[at_])) ++at_;
      if (at_ == begin) return Wrong(at_, "the name of a field is wanted here");
      path->emplace_back(text_.substr(begin, at_ - begin));
      while (at_ < text_.size() && text_[at_] == '[') {
        ++at_;
        SkipSpace();
        absl::Status status = ParseText(&path->emplace_back());
        if (!status.ok()) return status;
        if (!TakeSign("]")) return Wrong(at_, "a \"]\" is wanted here");
      }
      if (at_ >= text_.size() || text_[at_] != '.') return absl::OkStatus();
      ++at_;
    }
  }

  // "…" with \" and \\, or `…` as it is.
  absl::Status ParseText(std::string* out) {
    const size_t begin = at_;
    const char quote = at_ < text_.size() ? text_[at_] : '\0';
    if (quote != '"' && quote != '`') return Wrong(at_, "a text in quotes is wanted here");
    for (++at_; at_ < text_.size(); ++at_) {
      if (text_[at_] == quote) {
        ++at_;
        return absl::OkStatus();
      }
      const bool escapes = quote == '"' && text_[at_] == '\\' && at_ + 1 < text_.size() &&
                           (text_[at_ + 1] == '"' || text_[at_ + 1] == '\\');
      if (escapes) ++at_;
      out->push_back(text_[at_]);
    }
    return Wrong(begin, "this text has no end: close its quotes");
  }

  // --- Whether an entry has such a field, and the field such an operator ---

  // What the selector names, in the sample. nullptr: the value of a map of any keys, a text.
  // Clears `is_fixed` if the selector leads through a list or a map.
  absl::StatusOr<const ConsulJson*> Resolve(const Operand& selector, bool* is_fixed) const {
    const ConsulJson* place = &sample_;
    std::string above;
    for (const std::string& name : selector.path) {
      if (place != nullptr && place->is_array() && !place->empty()) {
        place = &place->front();
        *is_fixed = false;
      }
      if (place == nullptr || !place->is_object()) {
        return Wrong(selector.begin, absl::StrCat(above, " has no fields"));
      }
      above = name;
      if (place->empty() || place->contains("*")) {
        place = place->empty() ? nullptr : &place->front();
        *is_fixed = false;
        continue;
      }
      const auto found = place->find(name);
      if (found == place->end()) {
        std::string known;
        for (const auto& field : place->items())
          absl::StrAppend(&known, known.empty() ? "" : ", ", field.key());
        return Wrong(selector.begin, absl::StrCat("there is no field ", name, " here, but ", known));
      }
      place = &*found;
    }
    return place;
  }

  absl::StatusOr<Node> Finish(Node match, const Operand& selector, const Operand* value) {
    if (selector.path.empty())
      return Wrong(selector.begin, "the name of a field is wanted here, without quotes");
    bool is_fixed = true;
    const absl::StatusOr<const ConsulJson*> field = Resolve(selector, &is_fixed);
    if (!field.ok()) return field.status();
    if (is_fixed) match.zero = ConsulJson((*field)->type());
    match.path = selector.path;
    if (value != nullptr) match.value = value->text;
    const bool is_text = *field == nullptr || (*field)->is_string();
    const bool is_many = !is_text && ((*field)->is_array() || (*field)->is_object());
    const bool fits = match.kind == Kind::kEqual     ? !is_many
                      : match.kind == Kind::kMatches ? is_text
                                                     : is_text || is_many;
    if (!fits) {
      return Wrong(selector.begin,
                   absl::StrCat(selector.text, is_many ? " has many values: use contains, in or is empty"
                                                       : " is no text: use == or !="));
    }
    if (match.kind == Kind::kMatches) {
      absl::Status status = Compile(*value, &match);
      if (!status.ok()) return status;
    }
    return match;
  }

  absl::Status Compile(const Operand& value, Node* match) {
    slow_parts_ += SlowPartsOf(match->value);
    if (slow_parts_ > kMaxSlowParts) {
      return Wrong(value.begin,
                   absl::StrCat("the regular expressions have more than ", kMaxSlowParts,
                                " counted repeats, Unicode classes and Unicode ranges: use fewer"));
    }
    re2::RE2::Options options(re2::RE2::Quiet);
    options.set_max_mem(kPatternBytes);
    match->pattern = std::make_shared<const re2::RE2>(match->value, options);
    const bool is_huge = match->pattern->error_code() == re2::RE2::ErrorPatternTooLarge;
    if (!match->pattern->ok() && !is_huge) {
      return Wrong(value.begin, absl::StrCat("no regular expression: ", match->pattern->error()));
    }
    if (!is_huge) pattern_size_ += match->pattern->ProgramSize();
    if (!is_huge && pattern_size_ <= ConsulFilter::kMaxPatternSize) return absl::OkStatus();
    return Wrong(
        value.begin,
        absl::StrCat("the regular expressions are too large together (limit ", ConsulFilter::kMaxPatternSize,
                     " RE2 instructions): match less, or repeat less ({1,60} counts sixty times)"));
  }

  const std::string_view text_;
  const ConsulJson& sample_;
  size_t at_ = 0;
  int pattern_size_ = 0;
  int slow_parts_ = 0;
};

// --- What it takes ---

bool IsEqual(const ConsulJson& field, const std::string& value) {
  if (field.is_string()) return field.get_ref<const std::string&>() == value;
  if (field.is_boolean()) {
    bool wanted = false;
    return absl::SimpleAtob(value, &wanted) && wanted == field.get<bool>();
  }
  double wanted = 0;
  return field.is_number() && absl::SimpleAtod(value, &wanted) && wanted == field.get<double>();
}

bool Matches(const Node& match, const ConsulJson& field) {
  switch (match.kind) {
    case Kind::kEqual:
      return IsEqual(field, match.value);
    case Kind::kMatches:
      return field.is_string() && re2::RE2::PartialMatch(field.get_ref<const std::string&>(), *match.pattern);
    case Kind::kIsEmpty:
      return field.is_string() ? field.get_ref<const std::string&>().empty() : field.empty();
    default:
      if (field.is_string())
        return field.get_ref<const std::string&>().find(match.value) != std::string::npos;
      if (field.is_object()) return field.contains(match.value);
      return std::any_of(field.begin(), field.end(),
                         [&](const ConsulJson& element) { return IsEqual(element, match.value); });
  }
}

bool MatchesBelow(const Node& match, const ConsulJson& place, size_t next) {
  if (next == match.path.size()) return Matches(match, place) != match.negated;
  if (place.is_array()) {
    return std::any_of(place.begin(), place.end(),
                       [&](const ConsulJson& element) { return MatchesBelow(match, element, next); });
  }
  const auto found = place.find(match.path[next]);
  if (found != place.end()) return MatchesBelow(match, *found, next + 1);
  if (!match.zero.is_null()) return Matches(match, match.zero) != match.negated;
  return (match.kind == Kind::kIsEmpty) != match.negated;
}

bool Takes(const Node& node, const ConsulJson& entry) {
  const auto takes = [&entry](const Node& child) { return Takes(child, entry); };
  switch (node.kind) {
    case Kind::kAnd:
      return std::all_of(node.children.begin(), node.children.end(), takes);
    case Kind::kOr:
      return std::any_of(node.children.begin(), node.children.end(), takes);
    case Kind::kNot:
      return !takes(node.children.front());
    default:
      return MatchesBelow(node, entry, 0);
  }
}

}  // namespace

absl::StatusOr<ConsulFilter> ConsulFilter::Parse(std::string_view text, const ConsulJson& sample) {
  if (text.size() > kMaxBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("filter has ", text.size(), " bytes: use at most ", kMaxBytes));
  }
  absl::StatusOr<Node> root = Parser(text, sample).Parse();
  if (!root.ok()) return root.status();
  ConsulFilter filter;
  filter.text_ = text;
  filter.root_ = std::make_shared<const Node>(*std::move(root));
  return filter;
}

bool ConsulFilter::Takes(const ConsulJson& entry) const {
  return root_ == nullptr || server::Takes(*root_, entry);
}

}  // namespace cairn::server
