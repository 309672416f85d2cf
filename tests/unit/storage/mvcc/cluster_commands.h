// Configurations and commands about the cluster, for tests.
//
// Thread safety: free functions.
#ifndef CAIRN_TESTS_UNIT_STORAGE_MVCC_CLUSTER_COMMANDS_H_
#define CAIRN_TESTS_UNIT_STORAGE_MVCC_CLUSTER_COMMANDS_H_

#include <cstdint>
#include <initializer_list>
#include <string>

#include "proto/internal/command.pb.h"
#include "raft/types.h"

namespace cairn::storage {

inline std::string PeerUrlOf(uint64_t id) { return "http://10.0.0." + std::to_string(id) + ":2380"; }

inline raft::Configuration VotersOf(std::initializer_list<uint64_t> ids) {
  raft::Configuration configuration;
  for (uint64_t id : ids) {
    configuration.voters.push_back(raft::NodeId(id));
    configuration.incarnations.push_back({raft::NodeId(id), 1000 + id});
  }
  return configuration;
}

inline cairn::internal::Command FoundingCommand(uint64_t cluster_id, std::initializer_list<uint64_t> ids) {
  cairn::internal::Command command;
  auto* founding = command.mutable_cluster_founding();
  founding->set_cluster_id(cluster_id);
  for (uint64_t id : ids) {
    auto* member = founding->add_members();
    member->set_member_id(id);
    member->add_peer_urls(PeerUrlOf(id));
    member->set_incarnation(1000 + id);
  }
  return command;
}
inline cairn::internal::Command StartedCommand(uint64_t id) {
  cairn::internal::Command command;
  command.mutable_member_started()->set_member_id(id);
  command.mutable_member_started()->set_incarnation(1000 + id);
  return command;
}
inline cairn::internal::Command MemberCommand(cairn::internal::MemberChange::Kind kind, uint64_t id) {
  cairn::internal::Command command;
  auto* change = command.mutable_member_change();
  change->set_kind(kind);
  change->set_member_id(id);
  if (kind != cairn::internal::MemberChange::REMOVE && kind != cairn::internal::MemberChange::PROMOTE)
    change->add_peer_urls(PeerUrlOf(id));
  return command;
}
inline cairn::internal::Command AttributesCommand(uint64_t id, const std::string& name) {
  cairn::internal::Command command;
  auto* attributes = command.mutable_member_attributes();
  attributes->set_member_id(id);
  attributes->set_name(name);
  attributes->add_client_urls("http://10.0.0." + std::to_string(id) + ":2379");
  return command;
}
inline cairn::internal::Command AlarmCommand(bool clear, uint64_t id, etcdserverpb::AlarmType type) {
  cairn::internal::Command command;
  command.mutable_alarm_change()->set_clear(clear);
  command.mutable_alarm_change()->set_member_id(id);
  command.mutable_alarm_change()->set_type(type);
  return command;
}

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_MVCC_CLUSTER_COMMANDS_H_
