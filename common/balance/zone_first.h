// Zone first with spill-over: requests stay in their own zone as long as it can carry them.
//
// Of the zone's weight at the priority in use, `h` is the part that is eligible. While h * 1.4 >= 1 all
// requests stay; below, the part h * 1.4 stays and the rest goes to the other zones. So a zone that loses a
// quarter of its instances keeps its traffic, one that loses half sends 30 % elsewhere, and one that loses
// all sends everything. Within each side the policy is whichever was asked for. Priorities come before zones.
// Requests without a zone, or from one without instances, are spread over all.
//
// Keys: the part that leaves is decided by the key's hash when there is one, so equal keys stay together.
//
// Thread safety: none, as Picker.
#ifndef CAIRN_COMMON_BALANCE_ZONE_FIRST_H_
#define CAIRN_COMMON_BALANCE_ZONE_FIRST_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/balance/picker.h"

namespace cairn::balance {

class ZoneFirst final : public Picker {
 public:
  // How much more than its usual load a zone is trusted to carry. (Envoy's factor for its localities.)
  static constexpr double kHeadroom = 1.4;

  explicit ZoneFirst(const PickerOptions& options);

 private:
  struct Zone {
    double stays = 0;  // part of its requests
    std::unique_ptr<Picker> inside;
    std::unique_ptr<Picker> outside;
  };

  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;
  std::unique_ptr<Picker> NewPicker();

  PickerOptions options_;  // of the pickers within
  std::map<std::string, Zone, std::less<>> zones_;
  std::unique_ptr<Picker> everywhere_;
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_ZONE_FIRST_H_
