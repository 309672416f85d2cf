// Runs a check of a registered instance once, on this member or on another. The other member takes the target
// from its own catalog.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_CHECK_RUNS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_CHECK_RUNS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "common/lifetime.h"
#include "server/services/health/prober.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

ProbeTarget TargetOfCheck(const v1::Instance& instance, const v1::Check& check);

class CheckRuns {
 public:
  using Done = absl::AnyInvocable<void(ProbeResult)>;

  CheckRuns(MemberKernel& kernel, RegistryService& registry, Prober& prober);
  ~CheckRuns();

  // `member` 0 is this one. `done` is called in a later turn, and without `ran` if the member does not
  // answer.
  void Run(raft::NodeId member, internal::InstanceKey key, std::shared_ptr<const ProbeTarget> target,
           Done done);

 private:
  struct Remote {
    Done done;
    std::unique_ptr<Timer> timer;
  };

  bool RunForOther(std::string_view question);
  void GiveUpAfter(uint64_t token, absl::Duration time);
  void Finish(const internal::RemoteRun& run);

  MemberKernel& kernel_;
  RegistryService& registry_;
  Prober& prober_;
  uint64_t next_token_;
  std::map<uint64_t, Remote> remote_;
  size_t runs_for_others_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_CHECK_RUNS_H_
