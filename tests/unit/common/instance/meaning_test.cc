// tests/integration/instances has the matrix of all APIs. These are the edges of the rules.
#include <set>
#include <string>
#include <vector>

#include "common/balance/random.h"
#include "common/instance/calls.h"
#include "common/instance/conventions.h"
#include "common/instance/ports.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"

namespace cairn::meaning {
namespace {

v1::Instance InstanceFromText(const std::string& text) {
  v1::Instance instance;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &instance)) << text;
  return instance;
}

std::string MetadataText(const std::string& key, const std::string& value) {
  return " metadata { key: '" + key + "' value: '" + value + "' }";
}

v1::Instance WithImpliedFields(const std::string& text) {
  v1::Instance instance = InstanceFromText(text);
  ImpliedFields(instance).WriteTo(&instance);
  return instance;
}

constexpr char kOfConsul[] = "id: '10.0.0.1/web-1' address: '10.0.0.1' ports { number: 80 }";

TEST(MeaningTest, TheStandbysAreThoseThatNoPickerUses) {
  balance::Random random(131);
  for (int round = 0; round < 2000; ++round) {
    std::vector<balance::Candidate> candidates;
    BestRank best;
    for (uint64_t count = random.Next() % 6; count > 0; --count) {
      v1::Instance instance;
      instance.set_id(std::to_string(count));
      if (random.Next() % 4 != 0) instance.set_weight(static_cast<uint32_t>(random.Next() % 3));
      instance.set_priority(static_cast<uint32_t>(random.Next() % 3));
      candidates.push_back(CandidateOf(instance, /*eligible=*/random.Next() % 3 != 0));
      if (candidates.back().eligible) best.Add(Rank::Of(instance), /*is_held=*/false);
    }
    std::set<size_t> usable;
    for (const balance::Usable& one : balance::UsableOf(candidates)) usable.insert(one.index);
    for (size_t i = 0; i < candidates.size(); ++i) {
      const balance::Candidate& one = candidates[i];
      ASSERT_EQ(usable.contains(i),
                one.eligible && !best.IsStandby(Rank::Of(one.weight, one.priority), /*is_held=*/false))
          << round;
    }
  }
}

TEST(MeaningTest, AHeldInstanceOutranksOnlyHeldOnes) {
  BestRank best;
  best.Add(Rank::Of(1, 0), /*is_held=*/true);
  EXPECT_FALSE(best.IsStandby(Rank::Of(1, 1), /*is_held=*/false));
  EXPECT_TRUE(best.IsStandby(Rank::Of(1, 1), /*is_held=*/true));
}

TEST(MeaningTest, OnlyTheMainPortDecidesAboutTls) {
  const std::string secure = MetadataText("secure", "TRUE");
  for (const std::string& text :
       std::vector<std::string>{"ports { number: 1 protocol: 'HTTPS' }", "ports { number: 1 name: 'https' }",
                                "ports { number: 1 protocol: 'grpcs' }", "ports { number: 1 }" + secure,
                                "ports { number: 1 protocol: 'http' } ports { number: 1 protocol: 'https' }"})
    EXPECT_TRUE(MainPortHasTls(InstanceFromText(text))) << text;
  for (const std::string& text : std::vector<std::string>{
           secure, "ports { number: 443 }", "ports { number: 1 protocol: 'http' }" + secure,
           "ports { number: 1 } ports { number: 2 name: 'https' }",
           "ports { number: 1 } tags: 'secure=true'" + MetadataText("secure", "false")})
    EXPECT_FALSE(MainPortHasTls(InstanceFromText(text))) << text;
}

TEST(MeaningTest, AnotherPortServesGrpcOnlyIfItsNameSaysSo) {
  EXPECT_EQ(OwnGrpcPortOf(InstanceFromText("ports { number: 1 } ports { number: 2 name: 'grpc' }")), 2U);
  EXPECT_EQ(OwnGrpcPortOf(InstanceFromText("ports { number: 1 } ports { number: 2 protocol: 'grpc' }")), 0U);
  EXPECT_EQ(OwnGrpcPortOf(
                InstanceFromText("ports { number: 1 protocol: 'grpc' } ports { number: 2 name: 'grpc' }")),
            0U);
}

TEST(MeaningTest, TheMetadataOfOtherInstancesImpliesNothing) {
  const std::string pairs =
      MetadataText("zone", "a") + MetadataText("version", "1") + MetadataText("weight", "0");
  EXPECT_FALSE(ImpliedFields(InstanceFromText(kOfConsul + pairs)).empty());
  for (const char* other : {"id: 'web-1'", "id: 'pod/web-1' address: '10.0.0.1'",
                            "id: '10.0.0.1/web-1' ttl_s: 10", "id: '10.0.0.1/web-1' namespace: 'staging'",
                            "id: '10.0.0.1/web-1' ports { number: 80 protocol: 'http' }",
                            "id: '2001:db8::1/80' address: '2001:db8::1' ports { number: 80 }"})
    EXPECT_TRUE(ImpliedFields(InstanceFromText(other + pairs)).empty()) << other;
}

TEST(MeaningTest, AValueThatDoesNotFitItsFieldStaysMetadata) {
  for (const std::string& pair :
       {MetadataText("weight", "70kg"), MetadataText("weight", "-1"), MetadataText("weight", "65536"),
        MetadataText("zone", std::string(129, 'z')), MetadataText("version", "1\\n2"),
        MetadataText("consul-service", "{\"Locality\""), MetadataText("consul-service", "[\"Locality\"]"),
        MetadataText("consul-service", "{\"Locality\": 7}"),
        MetadataText("consul-service", R"({"Locality": {"Zone": 7}})")})
    EXPECT_TRUE(ImpliedFields(InstanceFromText(kOfConsul + pair)).empty()) << pair;
}

TEST(MeaningTest, AWeightFieldBeatsTheMetadataAndAWarningNeverRaisesIt) {
  const std::string service =
      kOfConsul + MetadataText("weight", "5") + MetadataText(kConsulWarningWeightKey, "3");
  EXPECT_EQ(WeightOf(WithImpliedFields(service)), 5U);
  EXPECT_EQ(WeightOf(WithImpliedFields(service + " weight: 9")), 9U);
  EXPECT_EQ(WeightOf(WithImpliedFields(service + " state: INSTANCE_STATE_WARNING")), 3U);
  EXPECT_EQ(WeightOf(WithImpliedFields(service + " state: INSTANCE_STATE_WARNING weight: 0")), 0U);
}

}  // namespace
}  // namespace cairn::meaning
