// Which planted bugs are at work in this process; only in simulate_mutated and cairnd_mutated (README.md).
#ifndef CAIRN_TESTS_MUTATIONS_ACTIVE_H_
#define CAIRN_TESTS_MUTATIONS_ACTIVE_H_

#include <bitset>
#include <vector>

namespace cairn::mutations {

struct Mutation {
  int number;
  const char* name;
  const char* area;
  const char* scenario;
  bool wrong_states;  // hunted where members' states come to be wrong
};

// All of mutations.toml, numbered from 1.
const std::vector<Mutation>& All();

// The bugs that are on, by number. It is a global, because production code knows nothing of it and can be
// handed nothing.
extern std::bitset<512> active;

}  // namespace cairn::mutations

#endif  // CAIRN_TESTS_MUTATIONS_ACTIVE_H_
