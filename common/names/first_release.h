// The narrower names and limits that apply to a registration below feature level 3. A member of an older
// build could not change or remove an instance that exceeds them.
//
// Thread safety: a free function.
#ifndef CAIRN_COMMON_NAMES_FIRST_RELEASE_H_
#define CAIRN_COMMON_NAMES_FIRST_RELEASE_H_

#include <string>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// Describes the first name or size of the instance that the first release refuses. Empty if there is none.
std::string BeyondFirstRelease(const cairn::v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_NAMES_FIRST_RELEASE_H_
