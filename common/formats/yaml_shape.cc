#include "common/formats/yaml_shape.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/formats/document.h"
#include "common/formats/text.h"
#include "common/formats/tree_builder.h"

namespace cairn::formats {
namespace {

// Steps over YAML's tokens. It must only tell brackets from text, so it checks no syntax.
class YamlTokenCounter {
 public:
  explicit YamlTokenCounter(std::string_view text) : text_(text) {}

  std::optional<Problem> Run() {
    // A value and its key can each have an indicator, an anchor and a tag. A comma and brackets may follow.
    constexpr size_t kMaxTokens = 12 * kMaxValues;
    for (size_t tokens = 1; SkipToToken(); ++tokens) {
      const size_t begin = at_;
      SkipToken();
      // The innermost collection of the deepest document is empty, and so has no level of values.
      if (indents_.size() + brackets_ > kMaxDepth + 1) return TooDeep(PositionFinder(text_).At(begin));
      if (commas_ > kMaxValues || nodes_ > 2 * kMaxValues || tokens > kMaxTokens) {
        return TooManyValues(PositionFinder(text_).At(begin));
      }
    }
    return std::nullopt;
  }

 private:
  static constexpr size_t kNoKey = std::string_view::npos;

  char At(size_t offset) const { return offset < text_.size() ? text_[offset] : '\n'; }
  bool IsBlank(size_t offset) const { return At(offset) == ' ' || At(offset) == '\t' || At(offset) == '\n'; }
  bool IsFlowIndicator(size_t offset) const {
    return brackets_ > 0 && std::string_view("[]{},").find(At(offset)) != std::string_view::npos;
  }
  bool IsDocumentMarker(size_t line) const {
    const std::string_view start = text_.substr(line, 3);
    return (start == "---" || start == "...") && IsBlank(line + 3);
  }
  size_t EndOfLine(size_t offset) const { return std::min(text_.find('\n', offset), text_.size()); }

  // Returns false at the end of the text.
  bool SkipToToken() {
    while (at_ < text_.size()) {
      if (text_[at_] == '#' || (text_[at_] == '%' && at_ == line_)) {
        at_ = EndOfLine(at_);
      } else if (text_[at_] == '\n') {
        line_ = ++at_;
        key_column_ = kNoKey;
      } else if (IsBlank(at_)) {
        ++at_;
      } else {
        return true;
      }
    }
    return false;
  }

  void SkipToken() {
    const char c = text_[at_];
    const size_t column = at_ - line_;
    while (brackets_ == 0 && !indents_.empty() && indents_.back() > column) indents_.pop_back();
    if (column == 0 && IsDocumentMarker(at_)) {
      indents_.clear();
      at_ += 3;
    } else if (IsIndicator(c)) {
      OpenBlock(c == ':' && key_column_ != kNoKey ? key_column_ : column);
      ++at_;
    } else if (c == ']' || c == '}') {
      brackets_ -= std::min<size_t>(brackets_, 1);
      ++at_;
    } else if (c == ',') {
      ++commas_;
      ++at_;
    } else {
      if (key_column_ == kNoKey) key_column_ = column;
      SkipNodeOrProperty(c);
    }
  }

  // In brackets, a colon needs no blank after a quoted or bracketed key.
  bool IsIndicator(char c) const {
    if (c != '-' && c != '?' && c != ':') return false;
    const bool may_be_adjacent = c == ':' && brackets_ > 0 && (At(at_ + 1) == '"' || At(at_ + 1) == '\'');
    return IsBlank(at_ + 1) || IsFlowIndicator(at_ + 1) || may_be_adjacent;
  }

  void OpenBlock(size_t column) {
    if (brackets_ > 0) return;
    if (indents_.empty() || indents_.back() < column) indents_.push_back(column);
    key_column_ = kNoKey;
  }

  void SkipNodeOrProperty(char c) {
    if (c != '&' && c != '!') ++nodes_;
    if (c == '[' || c == '{') {
      ++brackets_;
      ++at_;
    } else if (c == '"' || c == '\'') {
      SkipQuoted(c);
    } else if (c == '&' || c == '!' || c == '*') {
      const bool is_verbatim_tag = c == '!' && At(at_ + 1) == '<';
      ++at_;
      while (!IsBlank(at_) && (is_verbatim_tag ? At(at_ - 1) != '>' : !IsFlowIndicator(at_))) ++at_;
    } else if ((c == '|' || c == '>') && brackets_ == 0) {
      at_ = EndOfLine(at_);
      while (at_ < text_.size() && ContinuesScalar(at_ + 1)) at_ = EndOfLine(at_ + 1);
    } else {
      SkipPlain();
    }
  }

  void SkipQuoted(char quote) {
    for (++at_; at_ < text_.size(); ++at_) {
      const bool is_escape = quote == '"' ? text_[at_] == '\\' : text_[at_] == quote && At(at_ + 1) == quote;
      if (is_escape) {
        ++at_;
      } else if (text_[at_] == quote) {
        break;
      }
      if (At(at_) == '\n') line_ = at_ + 1;
    }
    ++at_;
  }

  void SkipPlain() {
    for (++at_; at_ < text_.size() && !IsFlowIndicator(at_); ++at_) {
      if (text_[at_] == ':' && (IsBlank(at_ + 1) || IsFlowIndicator(at_ + 1))) return;
      if (text_[at_] == '#' && IsBlank(at_ - 1)) return;
      if (text_[at_] != '\n') continue;
      if (brackets_ == 0 && !ContinuesScalar(at_ + 1)) return;
      line_ = at_ + 1;
    }
  }

  // A scalar without quotes goes on in empty lines, and in lines that are indented more than its collection.
  bool ContinuesScalar(size_t line) const {
    const size_t content = std::min(text_.find_first_not_of(' ', line), text_.size());
    if (At(content) == '\n') return true;
    return indents_.empty() ? !IsDocumentMarker(line) : content - line > indents_.back();
  }

  const std::string_view text_;
  size_t at_ = 0;
  size_t line_ = 0;              // the offset of the current line
  size_t key_column_ = kNoKey;   // where the node begins that a colon would make a key
  std::vector<size_t> indents_;  // the columns of the open collections without brackets
  size_t brackets_ = 0;          // that are open
  size_t commas_ = 0;
  size_t nodes_ = 0;  // keys and values
};

}  // namespace

std::optional<Problem> FindOversizedYaml(std::string_view text) { return YamlTokenCounter(text).Run(); }

}  // namespace cairn::formats
