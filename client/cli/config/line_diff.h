// Compares two texts line by line.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_CONFIG_LINE_DIFF_H_
#define CAIRN_CLIENT_CLI_CONFIG_LINE_DIFF_H_

#include <string_view>
#include <vector>

namespace cairn::client {

struct DiffLine {
  char sign;  // '-', '+' or ' '
  std::string_view text;
};

// Returns all lines of both texts in order, with removed lines before the added ones at the same place. It
// keeps as many lines as possible, or nearly so if hundreds of them differ.
std::vector<DiffLine> CompareLines(const std::vector<std::string_view>& before,
                                   const std::vector<std::string_view>& after);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_LINE_DIFF_H_
