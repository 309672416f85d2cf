// Asks a Prometheus what it knows of cairn.
//
// Thread safety: a free function, which blocks.
#ifndef CAIRN_CLIENT_CLI_DOCTOR_PROMETHEUS_H_
#define CAIRN_CLIENT_CLI_DOCTOR_PROMETHEUS_H_

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/names/check_url.h"

namespace cairn::client {

struct PrometheusFacts {
  std::set<uint64_t> scraped_members;           // in the jobs that the shipped alerts select
  std::set<uint64_t> members_with_own_metrics;  // those of them whose metrics cairn_* are kept
  std::set<std::string> alerts;                 // the loaded ones, without those that fail to evaluate
  absl::StatusOr<size_t> alertmanagers;
};

absl::StatusOr<PrometheusFacts> AskPrometheus(const server::CheckUrl& url, absl::Duration timeout);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_DOCTOR_PROMETHEUS_H_
