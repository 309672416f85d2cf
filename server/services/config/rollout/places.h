// Lets a starting client claim a free place among a rollout's canaries. Its first answer waits for the claim,
// because a release that breaks starts shows only in a program that starts on it.
//
// Thread safety: the core loop's thread. The references are borrowed.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLACES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLACES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "server/core/kernel/member_kernel.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

// Proposes a command of the member, and does not wait for it.
using ProposeConfigCommand = std::function<void(internal::ConfigCommand command)>;

class CanaryPlaces {
 public:
  CanaryPlaces(MemberKernel& kernel, ProposeConfigCommand propose)
      : kernel_(kernel), propose_(std::move(propose)) {}

  // The rollout does not select the client yet. Returns true while the client's claim is on its way.
  bool Claims(const ConfigNamespace& rollout, const std::string& name_space, const ConfigIdentity& client,
              absl::Duration started_at);

 private:
  MemberKernel& kernel_;
  const ProposeConfigCommand propose_;
  std::map<std::tuple<int64_t, uint64_t, uint64_t>, absl::Duration> claims_;  // by rollout, group and name
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_PLACES_H_
