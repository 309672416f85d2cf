// Turns on the planted bugs that CAIRN_PLANTED_BUG names, with commas between them, before main() starts.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "absl/strings/str_split.h"
#include "tests/mutations/active.h"

namespace cairn::mutations {
namespace {

[[gnu::constructor]] void TurnOnBugs() {
  const char* names = std::getenv("CAIRN_PLANTED_BUG");
  if (names == nullptr) return;
  for (const absl::string_view part : absl::StrSplit(names, ',')) {
    const std::string name(part);
    const auto bug = std::ranges::find(All(), name, &Mutation::name);
    if (bug == All().end()) {
      std::fprintf(stderr, "CAIRN_PLANTED_BUG: tests/mutations/mutations.toml has no bug named %s\n",
                   name.c_str());
      std::_Exit(EXIT_FAILURE);
    }
    active.set(bug->number);
  }
}

}  // namespace
}  // namespace cairn::mutations
