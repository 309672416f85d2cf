// The members that discovery last found, in a file. A command can then start while discovery fails.
//
// Thread safety: a free function.

#ifndef CAIRN_CLIENT_CAIRN_MEMBER_LIST_H_
#define CAIRN_CLIENT_CAIRN_MEMBER_LIST_H_

#include <string>
#include <vector>

#include "common/url.h"

namespace cairn::client {

// Stores `found` and returns it. If it is empty, returns the stored list for `name`, which may be empty too.
// A command works without the file, so errors are ignored.
std::vector<server::Url> FoundOrLastMembers(std::vector<server::Url> found, const std::string& folder,
                                            const std::string& name, bool needs_tls);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_MEMBER_LIST_H_
