// Ring hash and Maglev: where keys go, how evenly, and how few move when the list changes.
#include <algorithm>
#include <cmath>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "common/balance/maglev.h"
#include "common/balance/ring_hash.h"
#include "gmock/gmock.h"
#include "tests/unit/common/balance/draws.h"

namespace cairn::balance {
namespace {

constexpr int kKeys = 100'000;

// Where each key goes, by id: indexes change with the list.
std::vector<std::string> Owners(Picker& picker, const std::vector<Candidate>& candidates) {
  std::vector<std::string> owners;
  for (int i = 0; i < kKeys; ++i) owners.push_back(candidates[picker.Pick({.hash = Key(i)}).value()].id);
  return owners;
}

struct Moves {
  double from_or_to = 0;  // parts of all keys: those that were, or are, at the one that changed
  double others = 0;
};
Moves Compare(const std::vector<std::string>& before, const std::vector<std::string>& after,
              const std::string& changed) {
  Moves moves;
  for (int i = 0; i < kKeys; ++i) {
    if (before[i] == after[i]) continue;
    (before[i] == changed || after[i] == changed ? moves.from_or_to : moves.others) += 1.0 / kKeys;
  }
  return moves;
}

Moves AfterRemoval(Picker& picker, size_t count) {
  std::vector<Candidate> candidates = Equal(count);
  picker.Update(candidates);
  const std::vector<std::string> before = Owners(picker, candidates);
  const std::string removed = candidates[count / 2].id;
  candidates.erase(candidates.begin() + static_cast<std::ptrdiff_t>(count / 2));
  picker.Update(candidates);
  return Compare(before, Owners(picker, candidates), removed);
}

// --- Both ---

TEST(HashingTest, EqualKeysGoToTheSameCandidateInEveryProcess) {
  for (const Policy policy : {Policy::kRingHash, Policy::kMaglev}) {
    const auto one = MakePicker({.policy = policy, .seed = 1});
    const auto other = MakePicker({.policy = policy, .seed = 2});
    one->Update(Equal(3));  // another history
    for (const auto& picker : {one.get(), other.get()}) picker->Update(WithWeights({1, 2, 3, 4, 5, 6}));
    for (int i = 0; i < 1000; ++i) {
      EXPECT_EQ(one->Pick({.hash = Key(i)}), other->Pick({.hash = Key(i)}));
      EXPECT_EQ(one->Pick({.hash = Key(i)}), one->Pick({.hash = Key(i)}));
    }
  }
}

// The placement is part of the contract: programs of different versions must agree.
TEST(HashingTest, PlacesAreTheSameInEveryVersion) {
  const auto places = [](Policy policy) {
    const auto picker = MakePicker({.policy = policy});
    picker->Update(WithWeights({1, 2, 3, 4, 5, 6}));
    std::vector<size_t> picks;
    for (int i = 0; i < 12; ++i) picks.push_back(picker->Pick({.hash = Key(i)}).value());
    return picks;
  };
  EXPECT_THAT(places(Policy::kRingHash), ::testing::ElementsAre(2, 5, 3, 2, 3, 5, 3, 5, 5, 5, 3, 4));
  EXPECT_THAT(places(Policy::kMaglev), ::testing::ElementsAre(0, 3, 3, 4, 4, 5, 2, 3, 5, 5, 5, 1));
}

TEST(HashingTest, WhoComesBackGetsItsKeysBack) {
  for (const Policy policy : {Policy::kRingHash, Policy::kMaglev}) {
    const auto picker = MakePicker({.policy = policy});
    std::vector<Candidate> candidates = WithWeights({3, 5, 2, 9, 4});
    picker->Update(candidates);
    const std::vector<std::string> before = Owners(*picker, candidates);
    for (const size_t away : {3, 0, 4}) {
      candidates[away].eligible = false;
      picker->Update(candidates);
      candidates[away].eligible = true;
    }
    picker->Update(candidates);
    EXPECT_EQ(before, Owners(*picker, candidates));
  }
}

TEST(HashingTest, WithoutAKeyThePickIsRandomByShare) {
  for (const Policy policy : {Policy::kRingHash, Policy::kMaglev}) {
    const auto picker = MakePicker({.policy = policy, .seed = 5, .ring_points = RingHash::kMostPoints});
    picker->Update(WithWeights({1, 2, 4}));
    ExpectShares(Count(*picker, 3, 400'000), {1, 2, 4});
  }
}

// --- Ring hash ---

TEST(RingHashTest, WhenOneGoesNoKeyOfAnotherMoves) {
  for (const size_t count : {2, 10, 100}) {
    RingHash picker(0, 0);
    const Moves moves = AfterRemoval(picker, count);
    EXPECT_EQ(moves.others, 0) << count;
    EXPECT_NEAR(moves.from_or_to, 1.0 / static_cast<double>(count), 0.3 / static_cast<double>(count));
  }
}

TEST(RingHashTest, WhenOneComesKeysMoveToItAlone) {
  RingHash picker(0, 0);
  std::vector<Candidate> candidates = WithWeights({4, 3, 1, 2, 4});
  picker.Update(candidates);
  const std::vector<std::string> before = Owners(picker, candidates);
  candidates.insert(candidates.begin() + 2, {.id = "instance-2a", .weight = 3});
  picker.Update(candidates);
  const std::vector<std::string> after = Owners(picker, candidates);
  const Moves moves = Compare(before, after, "instance-2a");
  EXPECT_EQ(moves.others, 0);
  EXPECT_NEAR(moves.from_or_to * kKeys, std::count(after.begin(), after.end(), "instance-2a"), 0.5);
}

TEST(RingHashTest, AHeavierWeightDrawsKeysToItAlone) {
  RingHash picker(0, 0);
  std::vector<Candidate> candidates = WithWeights({4, 3, 1, 2});
  picker.Update(candidates);
  const std::vector<std::string> before = Owners(picker, candidates);
  candidates[2].weight = 4;
  picker.Update(candidates);
  const Moves moves = Compare(before, Owners(picker, candidates), "instance-2");
  EXPECT_EQ(moves.others, 0);
  EXPECT_GT(moves.from_or_to, 0.05);
}

// 1 / sqrt(points): what the header promises.
TEST(RingHashTest, SharesStrayAsThePointsSay) {
  for (const uint32_t points : {256, 1024}) {
    constexpr size_t kCandidates = 64;
    RingHash picker(0, points);
    picker.Update(Equal(kCandidates));
    double squares = 0;
    for (const double count : Count(picker, kCandidates, 1'000'000, {}, true)) {
      const double stray = count / (1'000'000.0 / kCandidates) - 1;
      squares += stray * stray / kCandidates;
    }
    EXPECT_NEAR(std::sqrt(squares), 1 / std::sqrt(points), 0.3 / std::sqrt(points)) << points;
  }
}

TEST(RingHashTest, WithManyPointsEachGetsItsShare) {
  RingHash picker(0, 32768);
  const std::vector<uint32_t> weights = {1, 2, 3, 4};
  picker.Update(WithWeights(weights));
  ExpectShares(Count(picker, 4, 400'000, {}, true), weights);
}

TEST(RingHashTest, TheEndsOfTheRingMeet) {
  RingHash picker(0, 1);
  picker.Update(Equal(3));
  const auto first = picker.Pick({.hash = 0});
  EXPECT_EQ(picker.Pick({.hash = std::numeric_limits<uint64_t>::max()}), first);
}

// --- Maglev ---

TEST(MaglevTest, EachGetsItsShare) {
  for (const std::vector<uint32_t>& weights : {std::vector<uint32_t>{1, 1, 1},
                                               {1, 2, 3, 4},
                                               {10, 1, 5, 7, 3},
                                               {4'000'000'000, 2'000'000'000, 1'000'000'000}}) {
    Maglev picker(0, 0);
    picker.Update(WithWeights(weights));
    ExpectShares(Count(picker, weights.size(), 400'000, {}, true), weights);
  }
}

// Counts places rather than keys: hash % size is the place.
TEST(MaglevTest, AShareIsExactToOnePlace) {
  for (const size_t count : {3, 100, 655}) {
    Maglev picker(0, 0);
    picker.Update(Equal(count));
    std::vector<size_t> places(count, 0);
    for (uint64_t place = 0; place < picker.size(); ++place) ++places[picker.Pick({.hash = place}).value()];
    const auto [least, most] = std::minmax_element(places.begin(), places.end());
    EXPECT_LE(*most - *least, 1) << count;
  }
}

TEST(MaglevTest, WhenOneGoesFewKeysOfOthersMove) {
  const struct {
    size_t count;
    double others;
  } cases[] = {{10, 0.004}, {100, 0.01}, {1000, 0.01}};
  for (const auto& each : cases) {
    Maglev picker(0, 0);
    const Moves moves = AfterRemoval(picker, each.count);
    EXPECT_LT(moves.others, each.others) << each.count;
    const double share = 1.0 / static_cast<double>(each.count);
    EXPECT_NEAR(moves.from_or_to, share, 0.1 * share + 0.0002) << each.count;
  }
}

TEST(MaglevTest, TheSizeIsRaisedToAPrime) {
  EXPECT_EQ(Maglev(0, 0).size(), 65537);
  EXPECT_EQ(Maglev(0, 1).size(), 2);
  EXPECT_EQ(Maglev(0, 100).size(), 101);
  EXPECT_EQ(Maglev(0, 655'360).size(), 655'373);
  EXPECT_EQ(Maglev(0, ~uint32_t{0}).size(), Maglev::kGreatestSize);
}

TEST(MaglevTest, ATableSmallerThanTheListStillServes) {
  Maglev picker(0, 2);
  picker.Update(Equal(50));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(picker.Pick({.hash = Key(i)}).has_value());
}

}  // namespace
}  // namespace cairn::balance
