// Which planted bug is at work in this process; only in simulate_mutated and cairnd_mutated (README.md).
#ifndef CAIRN_TESTS_MUTATIONS_ACTIVE_H_
#define CAIRN_TESTS_MUTATIONS_ACTIVE_H_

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

// The number of the one at work; 0 = none. A global, because production code knows nothing of it and can be
// handed nothing.
extern int active;

}  // namespace cairn::mutations

#endif  // CAIRN_TESTS_MUTATIONS_ACTIVE_H_
