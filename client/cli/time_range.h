// The options --since and --until.
#ifndef CAIRN_CLIENT_CLI_TIME_RANGE_H_
#define CAIRN_CLIENT_CLI_TIME_RANGE_H_

#include <cstdint>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"

namespace cairn::client {

struct TimeRangeArguments {
  // Milliseconds since 1970. 0 stands for an option that is left out.
  struct Range {
    int64_t since_ms;
    int64_t until_ms;
  };

  void AddTo(CLI::App& command);
  absl::StatusOr<Range> Parse() const;

  std::string since, until;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_TIME_RANGE_H_
