#include "server/api/spring_config/placeholders.h"

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/formats/document.h"
#include "common/message_text.h"

namespace cairn::server::spring {
namespace {

constexpr std::string_view kOpening = "${";
constexpr size_t kNowhere = std::string_view::npos;
// Each level of nesting scans its text again.
constexpr size_t kMaxScannedBytes = 4 * kMaxAnswerBytes;

// Returns the first `mark` that is outside all braces within `text`.
size_t FindOutsideBraces(std::string_view text, char mark) {
  size_t depth = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == mark && depth == 0) return at;
    if (text[at] == '{') ++depth;
    if (text[at] == '}' && depth > 0) --depth;
  }
  return kNowhere;
}

// After the first failure, the results have no meaning and `status` has the cause.
class PlaceholderResolver {
 public:
  // `properties` is borrowed. The resolver replaces each value once, when it is first needed.
  explicit PlaceholderResolver(Properties* properties) : properties_(*properties) {}

  const absl::Status& status() const { return status_; }

  void Resolve(const std::string& key, Property* property, int depth) {
    if (const auto known = is_finished_.find(property); known != is_finished_.end()) {
      if (!known->second) Fail(absl::StrCat("the placeholders in ", QuotedInMessage(key), " form a cycle"));
      return;
    }
    bool& is_finished = is_finished_[property];
    if (property->text.find(kOpening) != kNowhere) property->text = Expand(property->text, depth);
    is_finished = true;
  }

  std::string ResolveText(std::string_view text) { return Expand(text, 0); }

 private:
  void Fail(const std::string& why) {
    status_.Update(absl::InvalidArgumentError(why + ": correct them, or add ?resolvePlaceholders=false"));
  }

  void Append(std::string_view text, std::string* out) {
    written_ += text.size();
    if (written_ > kMaxAnswerBytes)
      Fail(absl::StrCat("placeholders produce more than ", kMaxAnswerBytes >> 20, " MiB"));
    if (status_.ok()) out->append(text);
  }

  std::string Expand(std::string_view text, int depth) {
    scanned_ += text.size();
    if (depth > formats::kMaxDepth)
      Fail(absl::StrCat("placeholders nest more than ", formats::kMaxDepth, " deep"));
    if (scanned_ > kMaxScannedBytes) Fail("placeholders nest too deeply for their size");
    std::string out;
    for (size_t open = text.find(kOpening); open != kNowhere && status_.ok(); open = text.find(kOpening)) {
      const std::string_view inside = text.substr(open + kOpening.size());
      if (open > 0 && text[open - 1] == '\\') {
        Append(text.substr(0, open - 1), &out);
        Append(kOpening, &out);
        text = inside;
        continue;
      }
      const size_t close = FindOutsideBraces(inside, '}');
      if (close == kNowhere) break;
      Append(text.substr(0, open), &out);
      if (!AppendValue(inside.substr(0, close), depth + 1, &out))
        Append(text.substr(open, kOpening.size() + close + 1), &out);
      text = inside.substr(close + 1);
    }
    Append(text, &out);
    return out;
  }

  // `placeholder` is "key" or "key:default". Returns false if it has no value.
  bool AppendValue(std::string_view placeholder, int depth, std::string* out) {
    const size_t colon = FindOutsideBraces(placeholder, ':');
    const auto found = properties_.find(Expand(placeholder.substr(0, colon), depth));
    if (found != properties_.end()) {
      Resolve(found->first, &found->second, depth);
      Append(found->second.text, out);
    } else if (colon != kNowhere) {
      out->append(Expand(placeholder.substr(colon + 1), depth));
    }
    return found != properties_.end() || colon != kNowhere;
  }

  Properties& properties_;
  std::map<const Property*, bool> is_finished_;  // false while the value is being resolved
  size_t written_ = 0;
  size_t scanned_ = 0;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<Properties> ResolvePlaceholders(Properties properties) {
  PlaceholderResolver resolver(&properties);
  for (auto& [key, property] : properties) {
    resolver.Resolve(key, &property, 0);
    if (!resolver.status().ok()) return resolver.status();
  }
  return properties;
}

absl::StatusOr<std::string> ResolvePlaceholdersIn(std::string_view text, Properties properties) {
  PlaceholderResolver resolver(&properties);
  std::string resolved = resolver.ResolveText(text);
  if (!resolver.status().ok()) return resolver.status();
  return resolved;
}

}  // namespace cairn::server::spring
