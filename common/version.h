// The version of this program, from CMakeLists.txt, and of the API it speaks.
#ifndef CAIRN_COMMON_VERSION_H_
#define CAIRN_COMMON_VERSION_H_

namespace cairn::server {

inline constexpr char kVersion[] = CAIRN_VERSION;

// The release of etcd whose API this is. Clients compare it to learn what they may use; some refuse anything
// below 3.2 and use progress requests from 3.5.13 on.
inline constexpr char kEtcdApiVersion[] = "3.6.0";

}  // namespace cairn::server

#endif  // CAIRN_COMMON_VERSION_H_
