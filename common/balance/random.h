// The chance that pickers use: a small, fast generator whose seed is passed in, so that every run can be
// repeated (SplitMix64: Steele, Lea, Flood 2014). Not for secrets.
//
// Thread safety: none.
#ifndef CAIRN_COMMON_BALANCE_RANDOM_H_
#define CAIRN_COMMON_BALANCE_RANDOM_H_

#include <cstdint>

namespace cairn::balance {

// A bijection of 64-bit values after which each bit depends on all.
inline uint64_t Mix(uint64_t value) {
  value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
  value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
  return value ^ (value >> 31);
}

class Random {
 public:
  explicit Random(uint64_t seed) : state_(seed) {}

  uint64_t Next() {
    state_ += 0x9e3779b97f4a7c15;
    return Mix(state_);
  }
  // In [0, bound), for bound > 0; even to within bound / 2^64.
  uint64_t Below(uint64_t bound) {
    return static_cast<uint64_t>((static_cast<unsigned __int128>(Next()) * bound) >> 64);
  }
  // In [0, 1).
  double Fraction() { return static_cast<double>(Next() >> 11) * 0x1p-53; }

 private:
  uint64_t state_;
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_RANDOM_H_
