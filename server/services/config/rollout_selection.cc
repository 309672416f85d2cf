#include "server/services/config/rollout_selection.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "common/peer_host.h"
#include "server/services/config/limits.h"
#include "xxhash.h"

namespace cairn::server {

namespace {

absl::Status InvalidPlan(const std::string& text) { return absl::InvalidArgumentError(text); }

}  // namespace

ConfigIdentity ConfigIdentity::Of(const cairn::v1::ConfigClientIdentity& client,
                                  std::string_view peer_address) {
  ConfigIdentity identity;
  identity.id = client.id();
  identity.labels.insert(client.labels().begin(), client.labels().end());
  identity.zone = client.zone();
  identity.has_run_id = !client.run_id().empty();
  boost::system::error_code failed;
  const auto address = boost::asio::ip::make_address(std::string(HostOfPeer(peer_address)), failed);
  if (!failed) identity.address = address;
  return identity;
}

bool RolloutSelection::Selector::Matches(uint32_t share, const ConfigIdentity& client) const {
  if (share >= of_ten_thousand) return false;
  if (!zones.empty() && std::find(zones.begin(), zones.end(), client.zone) == zones.end()) return false;
  for (const auto& [key, value] : labels) {
    const auto found = client.labels.find(key);
    if (found == client.labels.end() || found->second != value) return false;
  }
  if (networks.empty()) return true;
  return client.address.has_value() &&
         std::any_of(networks.begin(), networks.end(),
                     [&](const Cidr& network) { return network.Contains(*client.address); });
}

uint32_t RolloutSelection::DrawOf(int64_t rollout, const ConfigIdentity& client) {
  return static_cast<uint32_t>(
      XXH3_64bits_withSeed(client.id.data(), client.id.size(), static_cast<uint64_t>(rollout)) % kAll);
}

uint32_t RolloutSelection::ShareOf(uint32_t step, const ConfigIdentity& client) const {
  uint32_t share = 0;
  for (size_t i = 0; i <= step && i < steps_.size() && !client.id.empty(); ++i) {
    for (const Selector& selector : steps_[i]) {
      if (selector.Matches(share, client)) share = selector.of_ten_thousand;
    }
  }
  return share;
}

absl::StatusOr<RolloutSelection> RolloutSelection::Of(const cairn::v1::RolloutPlan& plan) {
  if (plan.steps_size() < 1 || plan.steps_size() > config_limits::kSteps) {
    return InvalidPlan(
        absl::StrCat("a rollout has 1 to ", config_limits::kSteps, " steps, not ", plan.steps_size()));
  }
  RolloutSelection selection;
  for (int i = 0; i < plan.steps_size(); ++i) {
    const cairn::v1::RolloutStep& step = plan.steps(i);
    const std::string name = absl::StrCat("step ", i + 1);
    if (step.selectors_size() < 1 || step.selectors_size() > config_limits::kSelectors) {
      return InvalidPlan(absl::StrCat(name, " has ", step.selectors_size(), " selectors: give 1 to ",
                                      config_limits::kSelectors));
    }
    std::vector<Selector>& selectors = selection.steps_.emplace_back();
    for (const cairn::v1::RolloutSelector& given : step.selectors()) {
      Selector& selector = selectors.emplace_back();
      if (given.labels().size() > config_limits::kLabels || given.cidrs_size() > config_limits::kCidrs ||
          given.zones_size() > config_limits::kZones) {
        return InvalidPlan(absl::StrCat(name, " has a selector with more than ", config_limits::kLabels,
                                        " labels, ", config_limits::kCidrs, " networks or ",
                                        config_limits::kZones, " zones: use several selectors"));
      }
      selector.labels.insert(given.labels().begin(), given.labels().end());
      selector.zones.assign(given.zones().begin(), given.zones().end());
      if (given.has_percent()) {
        if (!(given.percent() >= 0 && given.percent() <= 100)) {
          return InvalidPlan(
              absl::StrCat(name, " selects ", given.percent(), " percent of the clients: give 0 to 100"));
        }
        selector.of_ten_thousand = static_cast<uint32_t>(std::lround(given.percent() * (kAll / 100)));
        selection.first_with_percentage_ =
            std::min(selection.first_with_percentage_, static_cast<uint32_t>(i));
      }
      for (const std::string& cidr : given.cidrs()) {
        const absl::StatusOr<Cidr> network = ParseCidr(cidr);
        if (!network.ok()) {
          return InvalidPlan(absl::StrCat(name, " names the network \"", cidr.substr(0, 64),
                                          "\": write networks like 10.1.0.0/16 or 2001:db8::/32"));
        }
        selector.networks.push_back(*network);
      }
    }
  }
  return selection;
}

}  // namespace cairn::server
