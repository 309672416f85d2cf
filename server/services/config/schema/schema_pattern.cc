#include "server/services/config/schema/schema_pattern.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"

namespace cairn::server {
namespace {

// Rewrites ECMAScript's \uXXXX as RE2's \x{XXXX}.
std::string WithRe2Escapes(std::string_view pattern) {
  std::string rewritten;
  for (size_t at = 0; at < pattern.size(); ++at) {
    rewritten += pattern[at];
    if (pattern[at] != '\\' || at + 1 == pattern.size()) continue;
    ++at;
    const std::string code(pattern.substr(at + 1, 4));
    if (pattern[at] == 'u' && code.size() == 4 &&
        std::all_of(code.begin(), code.end(), absl::ascii_isxdigit)) {
      absl::StrAppend(&rewritten, "x{", code, "}");
      at += code.size();
    } else {
      rewritten += pattern[at];
    }
  }
  return rewritten;
}

// Returns the offset of the first `wanted` outside of groups, classes and escapes, or npos.
size_t FindOutsideGroups(std::string_view pattern, char wanted) {
  int depth = 0;
  bool in_class = false;
  for (size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (c == '\\') {
      ++at;
    } else if (in_class || c == '[') {
      in_class = c != ']';
    } else if (c == wanted && depth == 0) {
      return at;
    } else if (c == '(' || c == ')') {
      depth += c == '(' ? 1 : -1;
    }
  }
  return std::string_view::npos;
}

// Returns expressions, each with whether it must match. Together they equal the pattern.
std::vector<std::pair<std::string, bool>> SplitLookaheads(const std::string& pattern) {
  if (!pattern.starts_with("^(?") || FindOutsideGroups(pattern, '|') != std::string::npos) {
    return {{pattern, true}};
  }
  std::vector<std::pair<std::string, bool>> parts;
  std::string rest = pattern.substr(1);
  while (rest.starts_with("(?=") || rest.starts_with("(?!")) {
    const std::string inside = rest.substr(3);
    const size_t end = FindOutsideGroups(inside, ')');
    if (end == std::string::npos || inside.find_first_of("*+?{", end) == end + 1) break;
    parts.emplace_back(absl::StrCat("^(?:", inside.substr(0, end), ")"), rest[2] == '=');
    rest = inside.substr(end + 1);
  }
  parts.emplace_back("^" + rest, true);
  return parts;
}

absl::Duration ThreadCpuTime() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return absl::DurationFromTimespec(used);
}

absl::Status CheckPatternLength(const std::string& pattern) {
  if (pattern.size() <= PatternCompiler::kLongestPattern) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("a pattern has ", pattern.size(), " bytes: at most ",
                                                 PatternCompiler::kLongestPattern, " are allowed"));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const re2::RE2>> PatternCompiler::Compile(const std::string& pattern,
                                                                         const std::string& source) {
  constexpr int64_t kAutomatonBytes = 2 << 20;
  if (absl::Status length = CheckPatternLength(pattern); !length.ok()) return length;
  const auto refuse = [&pattern](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat("pattern ", QuotedInMessage(pattern), why...));
  };
  re2::RE2::Options options(re2::RE2::Quiet);
  options.set_max_mem(kAutomatonBytes);
  const absl::Duration before = ThreadCpuTime();
  auto expression = std::make_shared<const re2::RE2>(source, options);
  time_left_ -= ThreadCpuTime() - before;
  const bool is_huge = expression->error_code() == re2::RE2::ErrorPatternTooLarge;
  if (!expression->ok() && !is_huge) {
    return refuse(": ", MessageText(expression->error()),
                  " (patterns are those of RE2: no references back, no looking around)");
  }
  if (!is_huge) instructions_left_ -= expression->ProgramSize();
  if (is_huge || instructions_left_ < 0) {
    return refuse(
        " is too large, or all are together: repeat less ({1,60} counts sixty times), and limit lengths by "
        "maxLength (limit ",
        kMaxInstructions, " RE2 instructions)");
  }
  if (time_left_ < absl::ZeroDuration()) {
    return refuse(" and those before it take more than ", absl::ToInt64Seconds(kMaxCpuTime),
                  " s of CPU to compile: use fewer Unicode classes and counted repeats");
  }
  return expression;
}

absl::StatusOr<SchemaPattern> SchemaPattern::Compile(const std::string& text, PatternCompiler* compiler) {
  // Splitting takes quadratic time.
  if (absl::Status length = CheckPatternLength(text); !length.ok()) return length;
  SchemaPattern pattern;
  pattern.text_ = text;
  for (const auto& [source, must_match] : SplitLookaheads(WithRe2Escapes(text))) {
    absl::StatusOr<std::shared_ptr<const re2::RE2>> expression = compiler->Compile(text, source);
    if (!expression.ok()) return expression.status();
    pattern.size_ += (*expression)->ProgramSize();
    pattern.conditions_.push_back({*std::move(expression), must_match});
  }
  return pattern;
}

bool SchemaPattern::Matches(std::string_view text) const {
  return std::all_of(conditions_.begin(), conditions_.end(), [text](const Condition& condition) {
    return re2::RE2::PartialMatch({text.data(), text.size()}, *condition.expression) == condition.must_match;
  });
}

}  // namespace cairn::server
