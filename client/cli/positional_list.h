// A positional argument that takes any number of names exactly as they are typed.
//
// Thread safety: a free function.
#ifndef CAIRN_CLIENT_CLI_POSITIONAL_LIST_H_
#define CAIRN_CLIENT_CLI_POSITIONAL_LIST_H_

#include <string>
#include <vector>

#include "CLI/CLI.hpp"

namespace cairn::client {

// CLI11 reads an "extra" argument in brackets as a list, which would turn the name [1] into 1. With a minimum
// that is never reached, no argument is extra. TakeAll keeps that minimum from being enforced. It must be set
// first, because setting it later lowers the maximum.
inline CLI::Option* AddPositionalList(CLI::App& command, const std::string& name,
                                      std::vector<std::string>* values, const std::string& help) {
  constexpr int kMoreThanAnyCommandLine = 1 << 20;
  return command.add_option(name, *values, help)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->expected(kMoreThanAnyCommandLine, -1)
      ->allow_extra_args(false);
}

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_POSITIONAL_LIST_H_
