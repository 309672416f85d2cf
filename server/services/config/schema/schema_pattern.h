// A regular expression of a JSON Schema, matched by RE2 in linear time.
//
// RE2 has no lookaround. Lookaheads that directly follow a leading ^ are matched as separate expressions,
// because Pydantic writes one for every Decimal.
//
// Thread safety: const methods from any thread. A PatternCompiler stays on one thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_PATTERN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_PATTERN_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "re2/re2.h"

namespace cairn::server {

// Compiles the expressions of one schema within their common limits.
class PatternCompiler {
 public:
  static constexpr size_t kLongestPattern = 1'000;
  static constexpr int kMaxInstructions = 80'000;
  // RE2 can work for 50 ms on a pattern that needs no instruction, such as (?i:\pL\pL…){0}. It does not
  // report that work, so the limit is on the thread's CPU time. 80,000 useful instructions take a fraction of
  // it.
  static constexpr absl::Duration kMaxCpuTime = absl::Seconds(1);

  // A stored schema must stay readable, so it has no limit on time.
  explicit PatternCompiler(bool is_stored) : time_left_(is_stored ? absl::InfiniteDuration() : kMaxCpuTime) {}

  // `source` is in RE2's syntax, and is the whole or a part of `pattern`. INVALID_ARGUMENT: the pattern
  // exceeds a limit, or RE2 refuses it.
  absl::StatusOr<std::shared_ptr<const re2::RE2>> Compile(const std::string& pattern,
                                                          const std::string& source);

 private:
  int instructions_left_ = kMaxInstructions;
  absl::Duration time_left_;
};

class SchemaPattern {
 public:
  static absl::StatusOr<SchemaPattern> Compile(const std::string& text, PatternCompiler* compiler);

  bool Matches(std::string_view text) const;
  const std::string& text() const { return text_; }
  int size() const { return size_; }  // in RE2 instructions

 private:
  struct Condition {
    std::shared_ptr<const re2::RE2> expression;
    bool must_match = true;
  };

  std::string text_;
  std::vector<Condition> conditions_;
  int size_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_PATTERN_H_
