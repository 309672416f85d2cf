// Bounds the work of one pass over a release. The work is counted, so every member stops at the same point.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_BUDGET_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "server/services/config/schema/schema_pattern.h"

namespace cairn::server {

class SchemaBudget {
 public:
  // A step is roughly one lookup in a map.
  static constexpr uint64_t kMaxSteps = 20'000'000;
  static constexpr uint64_t kStepsPerVisit = 4;
  static constexpr uint64_t kBytesPerStep = 64;
  // Matching takes at most one of these steps for each byte of the text and instruction of the pattern.
  static constexpr uint64_t kMaxMatchSteps = 100'000'000;
  static constexpr int kMaxDepth = 1'000;  // of nested visits, which bounds the stack

  // Each returns false if the budget is used up.
  bool Spend(uint64_t steps) {
    steps_ += steps;
    return !exhausted();
  }
  bool Read(size_t bytes) { return Spend(1 + bytes / kBytesPerStep); }
  bool Matches(const SchemaPattern& pattern, std::string_view text) {
    match_steps_ += (text.size() + 1) * static_cast<uint64_t>(pattern.size());
    return Spend(kStepsPerVisit) && pattern.Matches(text);
  }

  uint64_t steps() const { return steps_; }
  uint64_t match_steps() const { return match_steps_; }
  bool exhausted() const { return steps_ > kMaxSteps || match_steps_ > kMaxMatchSteps; }

  // FAILED_PRECONDITION if the budget is used up, so that the publication can be forced.
  absl::Status status() const {
    if (match_steps_ > kMaxMatchSteps) {
      return absl::FailedPreconditionError(
          absl::StrCat("the schema's patterns are too large for texts as long as the release's: repeat less "
                       "in them ({1,60} counts sixty times), or make the texts shorter (limit ",
                       kMaxMatchSteps, " text bytes times pattern instructions)"));
    }
    if (!exhausted()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("the schema looks at the release's values too often or too deeply: make the schema "
                     "simpler or the release smaller (limit ",
                     kMaxSteps / kStepsPerVisit, " visits, ", kMaxDepth, " deep)"));
  }

 private:
  uint64_t steps_ = 0;
  uint64_t match_steps_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_BUDGET_H_
