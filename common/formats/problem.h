// Why a reader refused its input.
//
// Thread safety: a value type and free functions.
#ifndef CAIRN_COMMON_FORMATS_PROBLEM_H_
#define CAIRN_COMMON_FORMATS_PROBLEM_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/formats/document.h"

namespace cairn::formats {

// Each reader returns ToStatus() of its first problem. A caller that words messages itself passes a Problem
// for the reader to fill in.
struct Problem {
  enum class Kind : uint8_t {
    kSyntax,
    kContent,  // one key twice, bytes that are not text, a value that contradicts its tag
    kSecondDocument,
    kTooDeep,
    kTooManyValues,
    kTooMuchText,
  };

  // INVALID_ARGUMENT: "line 3, column 5: cause".
  absl::Status ToStatus() const;

  Kind kind = Kind::kSyntax;
  Position position;
  std::string cause;
};

// Returns MessageText (common/message_text.h) of the first 300 bytes or so.
std::string Shown(std::string_view text);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_PROBLEM_H_
