// Finds the lines that git leaves in a file after a failed merge. A properties file takes them for keys.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_CONFLICT_MARKS_H_
#define CAIRN_COMMON_FORMATS_CONFLICT_MARKS_H_

#include <algorithm>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace cairn::formats {

// A line of equals signs alone passes, because people draw rules with them. So does a single mark that
// continues a value.
inline absl::Status CheckNoConflictMark(std::string_view text) {
  const bool has_both = text.find("<<<<<<< ") != text.npos && text.find("\n>>>>>>> ") != text.npos;
  std::string_view previous;
  for (int line = 1; !text.empty(); ++line) {
    const bool is_in_value = previous.ends_with("\\\n") || previous.ends_with("\\\r\n");
    if ((text.starts_with("<<<<<<< ") || text.starts_with(">>>>>>> ")) && (has_both || !is_in_value)) {
      return absl::InvalidArgumentError(absl::StrCat("line ", line,
                                                     ", column 1: this is a conflict mark of git. Resolve "
                                                     "the conflict, or indent the line if it is meant"));
    }
    previous = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(previous.size());
  }
  return absl::OkStatus();
}

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_CONFLICT_MARKS_H_
