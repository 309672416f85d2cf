#include "client/cli/keys/key_arguments.h"

#include <utility>

#include "client/terminal/text.h"

namespace cairn::client {

void KeyArguments::AddTo(CLI::App& command) {
  command.add_option("key", key, "The key")->required();
  CLI::Option* end_option = command.add_option("end", end, "Up to, not including, this key");
  CLI::Option* prefix_option = command.add_flag("--prefix", prefix, "All keys that begin with KEY");
  CLI::Option* from_option = command.add_flag("--from-key", from_key, "All keys from KEY on");
  prefix_option->excludes(end_option)->excludes(from_option);
  from_option->excludes(end_option);
}

void KeyArguments::FillIn(std::string* key_out, std::string* end_out) const {
  KeyRange range{key, end};
  if (prefix) range = PrefixRange(key);
  if (from_key) range = RangeFrom(key);
  *key_out = std::move(range.key);
  *end_out = std::move(range.end);
}

void AddPrevKv(CLI::App& command, bool* prev_kv) {
  command.add_flag("--prev-kv", *prev_kv, "Show what the key held before");
}

void AddRevision(CLI::App& command, int64_t* revision, const std::string& what) {
  command.add_option("--rev", *revision, what)->check(CLI::NonNegativeNumber);
}

}  // namespace cairn::client
