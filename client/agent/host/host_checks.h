// Runs the checks of the host's list. They have a thread of their own, because starting a script or loading
// certificates can wait for a disk.
//
// Thread safety: one thread calls the methods. The checks' thread calls `on_change`.
#ifndef CAIRN_CLIENT_AGENT_HOST_HOST_CHECKS_H_
#define CAIRN_CLIENT_AGENT_HOST_HOST_CHECKS_H_

#include <functional>
#include <memory>

#include "proto/internal/consul_agent.pb.h"

namespace cairn::agent {

class HostChecks {
 public:
  explicit HostChecks(std::function<void()> on_change);
  ~HostChecks();

  // Starts and ends checks. One whose stamp stays the same goes on.
  void Follow(const internal::HostList& list);
  // Gives each check of the summary its state, if it has one yet.
  void AddResults(internal::HostList& summary) const;

 private:
  class Runners;

  const std::function<void()> on_change_;
  std::unique_ptr<Runners> runners_;  // null until the first check
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_HOST_CHECKS_H_
