// What `cairn doctor` makes of a cluster: facts asked of every member in, findings out. Each member judges
// itself (cairn.v1.Admin.Diagnose); here is what only a comparison of all of them shows.
//
// Thread safety: free functions over values.
#ifndef CAIRN_CLIENT_CLI_DOCTOR_H_
#define CAIRN_CLIENT_CLI_DOCTOR_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/cli/cluster_view.h"
#include "proto/cairn/v1/admin.pb.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::client {

// What one member answered, or why it did not.
struct MemberFacts {
  v1::ClusterMember member;
  std::string endpoint;        // empty: it has not said where it listens
  absl::Status answer;         // of the first question; the rest counts only when it is OK
  absl::Duration answer_took;  // of that question
  // Its header says who answered, also when that is another member: `answer` is not OK then.
  etcdserverpb::StatusResponse status;
  bool of_another_cluster = false;                // it is, not the one expected
  std::optional<v1::DiagnoseResponse> diagnosis;  // none from etcd
  absl::Duration clock_offset;  // with a diagnosis: its wall clock minus ours, give or take `clock_error`
  absl::Duration clock_error;
  std::optional<v1::GetIntegrityResponse> integrity;
  std::optional<etcdserverpb::HashKVResponse> hash;  // when it was asked for; all at one revision

  bool answers() const { return answer.ok(); }
  // Of the program. The status has etcd's, whose API this is: the same from every cairnd.
  const std::string& version() const {
    return diagnosis.has_value() ? diagnosis->version() : status.version();
  }
};

struct ClusterFacts {
  ClusterView view;
  std::vector<MemberFacts> members;
  std::vector<MemberFacts> strangers;  // members of another cluster that the endpoints given lead to
  etcdserverpb::AlarmResponse alarms;
  bool alarms_told = true;                        // the cluster has answered what alarms there are
  std::optional<v1::GetUpgradeResponse> upgrade;  // Empty if no member that answers has feature levels.

  bool knows_alarms() const { return view.linearizable && alarms_told; }
};

// The worst first. Nothing of severity OK.
std::vector<v1::Finding> Examine(const ClusterFacts& facts);

// What could be looked at and was found in order, by the names of Finding.check.
std::vector<std::string> InOrder(const ClusterFacts& facts, const std::vector<v1::Finding>& findings);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_H_
