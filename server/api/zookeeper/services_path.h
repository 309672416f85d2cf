// The setting that both the mirror of services and ZooKeeper's port read.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_SERVICES_PATH_H_
#define CAIRN_SERVER_API_ZOOKEEPER_SERVICES_PATH_H_

#include "server/api/shared/protocol.h"
#include "server/api/zookeeper/service_mirror.h"

namespace cairn::zookeeper {

inline constexpr server::Setting kServicesPath{
    .name = "zookeeper-services-path",
    .group = "ZooKeeper",
    .placeholder = "PATH",
    .default_value = "",
    .description = "Register the instances below this node, like /services. Set it on every member",
    .check = CheckServicesPath};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_SERVICES_PATH_H_
