// Chooses where a request goes. Pickers are pure: no I/O, no clock, no thread; chance comes from a seed, so
// the same seed, lists and requests give the same picks everywhere. Client and server share them.
//
//   std::unique_ptr<Picker> picker = MakePicker({.policy = Policy::kMaglev, .seed = seed});
//   picker->Update(instances);
//   if (std::optional<size_t> i = picker->Pick({.hash = HashOf(user)})) Send(instances[*i]);
//
// Who is picked at all: candidate.h, UsableOf. What each policy promises stands with its class
// (common/balance/pickers.h, ring_hash.h, maglev.h, smooth_weighted.h, zone_first.h).
//
// Thread safety: none; a pick changes the picker (whose turn it is, the random state).
// Ownership:     keeps nothing of what it is given beyond the call.
#ifndef CAIRN_COMMON_BALANCE_PICKER_H_
#define CAIRN_COMMON_BALANCE_PICKER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "common/balance/candidate.h"
#include "common/balance/random.h"

namespace cairn::balance {

class Picker {
 public:
  explicit Picker(uint64_t seed) : random_(seed) {}
  virtual ~Picker() = default;
  Picker(const Picker&) = delete;
  Picker& operator=(const Picker&) = delete;

  // The list as it is from now on. An update that changes nothing disturbs nothing.
  void Update(absl::Span<const Candidate> candidates);

  // The index of the chosen one in the list of the last Update; nothing when nobody is usable, or all who are
  // have to be avoided.
  std::optional<size_t> Pick(const PickContext& context);

 protected:
  // Those to choose from, ordered by id; never empty in Draw.
  const std::vector<Usable>& usable() const { return usable_; }
  Random& random() { return random_; }

 private:
  // Takes over usable(), whose indexes are those of `candidates`.
  virtual void Rebuild(absl::Span<const Candidate> candidates) = 0;
  // An index in the list. Need not look at `context.avoid`; is then asked again, with another hash.
  virtual size_t Draw(const PickContext& context) = 0;

  std::vector<Usable> usable_;
  Random random_;
};

enum class Policy : uint8_t {
  kRoundRobin,
  kSmoothWeighted,  // smooth weighted round robin
  kWeightedRandom,
  kLeastRequest,
  kRingHash,
  kMaglev,
};

struct PickerOptions {
  Policy policy = Policy::kSmoothWeighted;
  bool zone_first = false;   // prefer the request's own zone (common/balance/zone_first.h)
  uint64_t seed = 0;         // another one in each process, or all begin with the same candidate
  uint32_t ring_points = 0;  // ring hash: points of the heaviest candidate; 0 = RingHash::kDefaultPoints
  uint32_t maglev_size = 0;  // Maglev: places in its table, raised to a prime; 0 = Maglev::kDefaultSize
};

std::unique_ptr<Picker> MakePicker(const PickerOptions& options);

// "round-robin", "smooth-weighted", "weighted-random", "least-request", "ring-hash", "maglev".
std::string_view PolicyName(Policy policy);
std::optional<Policy> ParsePolicy(std::string_view name);
absl::Span<const Policy> AllPolicies();

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_PICKER_H_
