// Keeps the fuzz targets working in builds without libFuzzer.
#include "absl/strings/escaping.h"
#include "google/protobuf/stubs/logging.h"
#include "gtest/gtest.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

TEST(FuzzSeedsTest, EachTargetPassesItsChecksOnItsSeeds) {
  const google::protobuf::LogSilencer quiet;
  ASSERT_FALSE(Targets().empty());
  for (const auto& [name, target] : Targets()) {
    const Inputs seeds = target.seeds();
    EXPECT_GE(seeds.size(), 3U) << name;
    target.run("");
    for (const std::string& seed : seeds) {
      SCOPED_TRACE(name + ": " + absl::CEscape(seed.substr(0, 200)));
      target.run(seed);
    }
  }
}

}  // namespace
}  // namespace cairn::fuzz
