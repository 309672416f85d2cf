// The version of this program and of the API it speaks.
#ifndef CAIRN_COMMON_VERSION_H_
#define CAIRN_COMMON_VERSION_H_

namespace cairn::server {

// The version of this build, such as "0.1.0+20261225.0e30aae" (cmake/write_version.cmake). Only cairnd and
// cairn link the real value. Other programs see "0.1.0+unknown", so a new commit does not relink the tests.
extern const char* const kVersion;

// The release of etcd whose API this is. Clients compare it to learn what they may use; some refuse anything
// below 3.2, and use progress requests from 3.5.13 on and RangeStream from 3.7 on.
inline constexpr char kEtcdApiVersion[] = "3.7.4";
// etcd reports the versions of its cluster and of its storage without the patch level.
inline constexpr char kEtcdClusterVersion[] = "3.7.0";

}  // namespace cairn::server

#endif  // CAIRN_COMMON_VERSION_H_
