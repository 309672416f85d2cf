// Words rights for refusals and for the audit log.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_AUTH_NEED_TEXT_H_
#define CAIRN_STORAGE_AUTH_NEED_TEXT_H_

#include <string>
#include <string_view>

#include "storage/auth/needs.h"

namespace cairn::storage {

// For example `service write on "default/web"`. The text is printable ASCII, and long names are cut.
std::string DescribeNeed(const Need& need);

// Quotes a name or a key in the same way.
std::string QuoteName(std::string_view name);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_NEED_TEXT_H_
