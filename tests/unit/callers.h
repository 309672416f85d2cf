// Makes callers that have a usage, as those that have passed the gate do.
#ifndef CAIRN_TESTS_UNIT_CALLERS_H_
#define CAIRN_TESTS_UNIT_CALLERS_H_

#include <memory>

#include "server/access/caller.h"

namespace cairn {

inline Caller NewCaller() {
  return {std::make_shared<const Login>(Login{.usage = std::make_shared<Usage>()}), nullptr};
}

}  // namespace cairn

#endif  // CAIRN_TESTS_UNIT_CALLERS_H_
