// What differs between two releases, for people: each item, and of long values the lines that differ.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_CONFIG_DIFF_H_
#define CAIRN_CLIENT_CLI_CONFIG_CONFIG_DIFF_H_

#include <ostream>

#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// With `colours`, what goes is red and what comes is green. Nothing at all: "nothing differs".
// Long lines are cut, unless the difference `is_for_review`.
void PrintDiff(std::ostream& out, const v1::ConfigDiff& diff, bool colours, bool is_for_review = false);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_CONFIG_DIFF_H_
