// Words rights for refusals and for the audit log.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_PORTS_NEED_TEXT_H_
#define CAIRN_STORAGE_PORTS_NEED_TEXT_H_

#include <string>
#include <string_view>

#include "storage/ports/need.h"

namespace cairn::storage {

// For example `service write on "default/web"`. The text is printable ASCII, and long names are cut.
std::string DescribeNeed(const Need& need);

// Lists the needs as the target of an event in the audit log.
std::string DescribeNeeds(NeedSource needs);

// For example `keys "shop/"`.
std::string DescribeQuota(const internal::QuotaRecord& quota);

// Quotes a name or a key in the same way.
std::string QuoteName(std::string_view name);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_NEED_TEXT_H_
