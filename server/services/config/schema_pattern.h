// A regular expression of a JSON Schema, matched by RE2 in linear time.
//
// RE2 has no lookaround. Lookaheads that directly follow a leading ^ are matched as separate expressions,
// because Pydantic writes one for every Decimal.
//
// Thread safety: const methods from any thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_PATTERN_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_PATTERN_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "re2/re2.h"

namespace cairn::server {

class SchemaPattern {
 public:
  // INVALID_ARGUMENT: the pattern is too long, needs more than `max_size` instructions, or RE2 refuses it.
  static absl::StatusOr<SchemaPattern> Compile(const std::string& text, int max_size);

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

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_PATTERN_H_
