// How an instance appears in DNS-SD (RFC 6763), by unicast and by multicast.
//
// Thread safety: pure functions.

#ifndef CAIRN_COMMON_DNS_DNS_SD_H_
#define CAIRN_COMMON_DNS_DNS_SD_H_

#include <string>
#include <string_view>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// Returns the start of `text` in lower-case letters, digits and hyphens, and then a hash of `text` and
// `salt`.
std::string DnsSdLabel(std::string_view text, std::string_view salt = "");
// True if the label has the form of a result of DnsSdLabel, in any case.
bool IsDnsSdLabel(std::string_view label);
// True if `label` is DnsSdLabel(text), in any case. It is cheap for all other texts.
bool IsDnsSdLabelOf(std::string_view label, std::string_view text);

// Returns the data of a TXT record with zone, version and tags. Metadata stays out, because DNS has no login.
std::string DnsSdText(const v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_SD_H_
