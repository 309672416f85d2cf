// Follows the reports to the TTL checks of the host's list. A restored check gets its state from here.
// Nothing is stored, so after a restart such a check waits for its next report.
//
// Thread safety: none.
#ifndef CAIRN_CLIENT_AGENT_HOST_TTL_REPORTS_H_
#define CAIRN_CLIENT_AGENT_HOST_TTL_REPORTS_H_

#include <chrono>
#include <map>
#include <string>
#include <string_view>

#include "proto/internal/consul_agent.pb.h"

namespace cairn::agent {

class TtlReports {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // A new check begins with its Status, unless the list comes from the disk.
  void Follow(const internal::HostList& list, bool is_from_disk, Time now);
  // Call it with each write below /v1/agent/check/ that a member has accepted, or that has got no answer. The
  // latter counts only with the login of the check's registration, or of its last accepted report.
  void Note(std::string_view path, const std::string& body, const std::string& login, bool is_accepted,
            Time now);
  void AddStates(internal::HostList& summary, Time now) const;

 private:
  struct Reported {
    std::string id, login;
    std::chrono::seconds ttl = {};
    v1::InstanceState state = v1::INSTANCE_STATE_UNSPECIFIED;
    Time at;
  };

  std::map<std::string, Reported> by_stamp_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_TTL_REPORTS_H_
