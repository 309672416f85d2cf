#ifndef CAIRN_TESTS_GOSSIP_SEED_H_
#define CAIRN_TESTS_GOSSIP_SEED_H_

#include <cstdint>
#include <cstdlib>

namespace cairn::gossip {

// The seed of all tests here: CAIRN_GOSSIP_SEED, or 1.
inline uint64_t TestSeed() {
  const char* text = std::getenv("CAIRN_GOSSIP_SEED");
  return text == nullptr ? 1 : std::strtoull(text, nullptr, 10);
}

}  // namespace cairn::gossip

#endif  // CAIRN_TESTS_GOSSIP_SEED_H_
