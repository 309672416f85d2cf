// Eureka's virtual addresses. Its clients look services up by these names, so an instance with another
// service's name as its VIP gets a share of that service's calls.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_VIPS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_VIPS_H_

#include <string>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

// Each of these metadata keys holds names that are separated by commas. The default is the service's name.
inline constexpr char kVipKey[] = "eureka-vip";
inline constexpr char kSecureVipKey[] = "eureka-svip";

// `key` is one of the keys above. Case is ignored.
bool HasVip(const v1::Instance& instance, const std::string& key, const std::string& vip);

// Returns the VIPs that differ from the service's name, in lower case. A registration needs write on each.
std::vector<std::string> ForeignVips(const v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_VIPS_H_
