// Converts between ZooKeeper's encoding and the messages of cairn.v1.ZooKeeperTree.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_ZOOKEEPER_MESSAGES_H_
#define CAIRN_COMMON_ZOOKEEPER_MESSAGES_H_

#include <string>
#include <string_view>
#include <vector>

#include "common/zookeeper/acl.h"
#include "common/zookeeper/responses.h"
#include "proto/cairn/v1/zookeeper.pb.h"

namespace cairn::zookeeper {

inline void CopyStat(const Stat& stat, v1::ZooKeeperStat* out) {
  out->set_czxid(stat.czxid);
  out->set_mzxid(stat.mzxid);
  out->set_pzxid(stat.pzxid);
  out->set_ctime_ms(stat.ctime_ms);
  out->set_mtime_ms(stat.mtime_ms);
  out->set_version(stat.version);
  out->set_cversion(stat.cversion);
  out->set_aversion(stat.aversion);
  out->set_ephemeral_owner(stat.ephemeral_owner);
  out->set_data_length(stat.data_length);
  out->set_num_children(stat.children);
}

inline Stat StatOfMessage(const v1::ZooKeeperStat& stat) {
  return {.czxid = stat.czxid(),
          .mzxid = stat.mzxid(),
          .ctime_ms = stat.ctime_ms(),
          .mtime_ms = stat.mtime_ms(),
          .version = stat.version(),
          .cversion = stat.cversion(),
          .aversion = stat.aversion(),
          .ephemeral_owner = stat.ephemeral_owner(),
          .data_length = stat.data_length(),
          .children = stat.num_children(),
          .pzxid = stat.pzxid()};
}

inline void CopyDataAndAcl(Buffer data, std::string_view encoded_acl, v1::ZooKeeperNode* out) {
  if (data.has_value()) out->set_data(std::string(*data));
  out->set_null_data(!data.has_value());
  for (const AclEntry& entry : DecodeAcl(encoded_acl)) {
    v1::ZooKeeperAclEntry* copy = out->add_acl();
    copy->set_permissions(entry.permissions);
    copy->set_scheme(std::string(entry.scheme));
    copy->set_id(std::string(entry.id));
  }
}

inline std::string EncodedAclOf(const google::protobuf::RepeatedPtrField<v1::ZooKeeperAclEntry>& acl) {
  std::vector<AclEntry> entries;
  for (const v1::ZooKeeperAclEntry& entry : acl)
    entries.push_back({entry.permissions(), entry.scheme(), entry.id()});
  return EncodeAcl(entries);
}

}  // namespace cairn::zookeeper

#endif  // CAIRN_COMMON_ZOOKEEPER_MESSAGES_H_
