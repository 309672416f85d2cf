// Turns the steps of an administrator's repair into log commands.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_TREE_REPAIR_H_
#define CAIRN_SERVER_API_ZOOKEEPER_TREE_REPAIR_H_

#include "proto/cairn/v1/zookeeper.pb.h"
#include "server/api/shared/protocol.h"
#include "server/wire/rpc/call.h"

namespace cairn::zookeeper {

// The handler of RepairZooKeeperTree.
void RunRepairStep(const server::ApiContext& context, const rpc::CallPtr& call,
                   const v1::RepairZooKeeperTreeRequest& request);

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_TREE_REPAIR_H_
