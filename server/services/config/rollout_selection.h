// Whom a rollout gives its target: the same on all members, for it rests on what the client says of itself,
// on the address of its connection, and on hashes of both with the rollout's id.
//
// Thread safety: immutable after construction.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_SELECTION_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_SELECTION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/ip/address.hpp"
#include "common/cidr.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server {

// Who asks, ready to be looked at often.
struct ConfigIdentity {
  std::string id;  // empty: no rollout selects it
  std::map<std::string, std::string> labels;
  std::string zone;
  std::optional<boost::asio::ip::address> address;
  bool has_run_id = false;

  // `peer_address` is "host:port" or "[host]:port".
  static ConfigIdentity Of(const cairn::v1::ConfigClientIdentity& client, std::string_view peer_address);
};

class RolloutSelection {
 public:
  static constexpr uint32_t kAll = 10'000;  // Shares are in ten-thousandths.

  // INVALID_ARGUMENT: a plan that is not allowed, and why.
  static absl::StatusOr<RolloutSelection> Of(const cairn::v1::RolloutPlan& plan);

  // Whether the steps up to `step` (from 0) select it, in the rollout of this id.
  bool Selects(int64_t rollout, uint32_t step, const ConfigIdentity& client) const {
    return DrawOf(rollout, client) < ShareOf(step, client);
  }
  static uint32_t DrawOf(int64_t rollout, const ConfigIdentity& client);
  // The highest share among the selectors up to `step` whose other conditions the client meets.
  uint32_t ShareOf(uint32_t step, const ConfigIdentity& client) const;
  // These three are about the steps up to `step`.
  bool IsOpenToAll(uint32_t step) const { return ShareOf(step, {"anybody", {}, {}, {}}) > 0; }
  bool SelectsAll(uint32_t step) const { return ShareOf(step, {"anybody", {}, {}, {}}) == kAll; }
  bool HasPercentage(uint32_t step) const { return step >= first_with_percentage_ && !SelectsAll(step); }

 private:
  struct Selector {
    std::map<std::string, std::string> labels;
    std::vector<Cidr> networks;
    std::vector<std::string> zones;
    uint32_t of_ten_thousand = 10'000;
    bool Matches(uint32_t share, const ConfigIdentity& client) const;
  };
  std::vector<std::vector<Selector>> steps_;
  uint32_t first_with_percentage_ = UINT32_MAX;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_SELECTION_H_
