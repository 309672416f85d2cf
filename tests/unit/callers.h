// Makes callers that have a usage, as those that have passed the gate do.
#ifndef CAIRN_TESTS_UNIT_CALLERS_H_
#define CAIRN_TESTS_UNIT_CALLERS_H_

#include <memory>
#include <string>

#include "server/access/caller.h"

namespace cairn {

inline Caller NewCaller(const std::string& user = "") {
  return {std::make_shared<const Login>(Login{.user = user, .usage = std::make_shared<Usage>()}), nullptr};
}

}  // namespace cairn

#endif  // CAIRN_TESTS_UNIT_CALLERS_H_
