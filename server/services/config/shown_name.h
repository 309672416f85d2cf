// Names in the error messages of dynamic configuration.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SHOWN_NAME_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SHOWN_NAME_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace cairn::server {

// Returns the offset of the first control character or invalid UTF-8 byte, or npos.
size_t FindUnprintable(std::string_view text);

// Returns `name` as it was written. A control character becomes <U+000A> and an invalid byte <0xFF>. These
// forms have no backslash, which a terminal client would escape again. A long name is cut and ends with "…".
std::string ShownConfigName(std::string_view name, size_t max_bytes = 256);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SHOWN_NAME_H_
