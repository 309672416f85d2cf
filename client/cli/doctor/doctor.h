// What `cairn doctor` knows of a cluster. common/doctor has the rules that judge it.
//
// Thread safety: free functions over values.
#ifndef CAIRN_CLIENT_CLI_DOCTOR_DOCTOR_H_
#define CAIRN_CLIENT_CLI_DOCTOR_DOCTOR_H_

#include <string>
#include <vector>

#include "client/cli/cluster/cluster_view.h"
#include "common/doctor/examine.h"
#include "proto/cairn/v1/admin.pb.h"

namespace cairn::client {

using doctor::MemberFacts;

struct ClusterFacts : doctor::Answers {
  ClusterView view;
  std::vector<v1::Finding> xds = {};
  std::vector<v1::Finding> rejected_releases = {};
  std::vector<v1::Finding> orphaned_clients = {};
  std::vector<v1::Finding> production = {};  // from JudgeProduction
};

// The worst first. Nothing of severity OK.
std::vector<v1::Finding> Examine(const ClusterFacts& facts);

// What could be looked at and was found in order, by the names of Finding.check.
std::vector<std::string> InOrder(const ClusterFacts& facts, const std::vector<v1::Finding>& findings);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_DOCTOR_H_
