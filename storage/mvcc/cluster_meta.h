// How what the state knows of the cluster stands in the engine's meta family: configuration, cluster id,
// members, alarms, users. Forms: docs/formats.md.
//
// Thread safety: free functions; the engine's rules.
#ifndef CAIRN_STORAGE_MVCC_CLUSTER_META_H_
#define CAIRN_STORAGE_MVCC_CLUSTER_META_H_

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "raft/types.h"
#include "storage/auth/auth_table.h"
#include "storage/mvcc/member_table.h"
#include "storage/ports/level.h"
#include "storage/ports/state_engine.h"

namespace cairn::storage {

inline constexpr std::string_view kConfigurationKey = "configuration";
inline constexpr std::string_view kClusterIdKey = "cluster_id";
inline constexpr std::string_view kLevelKey = "level";
inline constexpr std::string_view kMemberPrefix = "member/";
inline constexpr std::string_view kAlarmPrefix = "alarm/";

// By member, then type.
using AlarmSet = std::set<std::pair<uint64_t, etcdserverpb::AlarmType>>;

// All of it. What an older version has not written stays empty.
struct ClusterMeta {
  raft::Configuration configuration;
  uint64_t cluster_id = 0;
  Level level = Level::kFirstRelease;
  MemberTable members;
  AlarmSet alarms;
  AuthTable auth;

  // Whether NOSPACE stands for any member.
  bool no_space() const {
    return std::any_of(alarms.begin(), alarms.end(),
                       [](const auto& alarm) { return alarm.second == etcdserverpb::NOSPACE; });
  }
};

absl::Status ReadClusterMeta(const StateEngine& engine, ClusterMeta* meta);

std::string EncodeConfiguration(const raft::Configuration& configuration);
std::string EncodeClusterId(uint64_t id);
std::string EncodeLevel(Level level);
std::string MemberKey(uint64_t member_id);
std::string AlarmKey(const AlarmSet::value_type& alarm);

// All keys that begin with `prefix`.
std::unique_ptr<StateIterator> ScanMeta(const StateEngine& engine, std::string_view prefix);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_CLUSTER_META_H_
