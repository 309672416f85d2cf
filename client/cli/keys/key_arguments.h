// The options that put, get, del and watch share.
//
// Thread safety: none; belongs to one command.
#ifndef CAIRN_CLIENT_CLI_KEYS_KEY_ARGUMENTS_H_
#define CAIRN_CLIENT_CLI_KEYS_KEY_ARGUMENTS_H_

#include <cstdint>
#include <string>

#include "CLI/CLI.hpp"

namespace cairn::client {

// KEY [END] --prefix --from-key.
struct KeyArguments {
  std::string key;
  std::string end;
  bool prefix = false;
  bool from_key = false;

  void AddTo(CLI::App& command);
  void FillIn(std::string* key_out, std::string* end_out) const;
};

// --prev-kv.
void AddPrevKv(CLI::App& command, bool* prev_kv);
// --rev.
void AddRevision(CLI::App& command, int64_t* revision, const std::string& what);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_KEYS_KEY_ARGUMENTS_H_
