#include "client/bridge/plan.h"

#include <deque>
#include <iostream>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::client::bridge {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

Instance Original(const std::string& service, int host, Health health = Health::kPassing) {
  const std::string address = absl::StrCat("10.0.0.", host);
  return Completed(
      {.node = address, .service = service, .id = service, .address = address, .port = 80, .health = health});
}

// The copy as a registry lists it.
Instance ListedCopy(const Instance& original) { return Completed(CopyOf(original, "test")); }

class BridgePlanTest : public ::testing::Test {
 protected:
  std::vector<std::string> Plan(std::vector<Instance> source, std::vector<Instance> target, int second = 0) {
    writes_ =
        PlanWrites(ListingOf(std::move(source)), ListingOf(std::move(target)), rules_, At(second), &memory_);
    std::vector<std::string> texts;
    texts.reserve(writes_.size());
    for (const Write& write : writes_) {
      const char* verb = write.kind == Write::Kind::kAdd      ? "add "
                         : write.kind == Write::Kind::kUpdate ? "update "
                                                              : "remove ";
      texts.push_back(verb + write.copy.address);
    }
    return texts;
  }
  static absl::Time At(int second) { return absl::FromUnixSeconds(second); }

  Rules rules_{.bridge = "test", .trusts_source = true};
  Memory memory_;
  std::vector<Write> writes_;
  const Instance a_ = Original("web", 1), b_ = Original("web", 2);
};

TEST_F(BridgePlanTest, NeitherCopiesNorRemovesWhatAnotherBridgeHasWritten) {
  EXPECT_THAT(Plan({ListedCopy(a_)}, {Original("web", 3), Completed(CopyOf(b_, "other"))}), IsEmpty());
}

TEST_F(BridgePlanTest, OnlyTheLastHealthyCopyWaits) {
  EXPECT_THAT(Plan({b_}, {ListedCopy(a_), ListedCopy(b_)}), ElementsAre("remove 10.0.0.1"));
  EXPECT_THAT(Plan({}, {ListedCopy(Original("web", 1, Health::kFailing))}), ElementsAre("remove 10.0.0.1"));
  EXPECT_THAT(Plan({}, {ListedCopy(b_)}, 10), IsEmpty());
  EXPECT_THAT(Plan({}, {ListedCopy(b_)}, 99), IsEmpty());
  EXPECT_THAT(Plan({}, {ListedCopy(b_)}, 100), ElementsAre("remove 10.0.0.2"));
}

TEST_F(BridgePlanTest, AYoungListProvesOnlyTheEndOfWhatItHasShown) {
  rules_.trusts_source = false;
  rules_.source_has_anchor = true;
  const std::vector<Instance> copies = {ListedCopy(a_), ListedCopy(b_), Original("web", 3)};
  EXPECT_THAT(Plan({a_}, copies), IsEmpty());
  EXPECT_THAT(Plan({}, copies), ElementsAre("remove 10.0.0.1"));
  memory_.seen.clear();  // as after each failed read
  EXPECT_THAT(Plan({}, copies, 89), IsEmpty());
  EXPECT_EQ(Plan({}, copies, 90).size(), 2u);
  rules_.source_has_anchor = false;
  EXPECT_THAT(Plan({}, copies, 900), IsEmpty());
}

TEST_F(BridgePlanTest, ALossOfManyWaitsOnlyIfTheSourceCanListAPart) {
  std::vector<Instance> copies;
  for (int host = 1; host <= 4; ++host) copies.push_back(ListedCopy(Original("web", host)));
  EXPECT_EQ(Plan({a_}, copies).size(), 3u);
  rules_.source_can_list_a_part = true;
  EXPECT_THAT(Plan({a_}, copies), IsEmpty());
  EXPECT_THAT(Plan({a_, b_}, copies), IsEmpty());  // The rest of that loss still waits.
  memory_ = {};
  EXPECT_EQ(Plan({a_, b_}, copies).size(), 2u);
}

TEST_F(BridgePlanTest, ADrainInCairnIsNotUndoneByACopyButAFailedOriginalHidesNone) {
  EXPECT_THAT(Plan({a_}, {Original("web", 1, Health::kDrained)}), ElementsAre("add 10.0.0.1"));
  rules_.suppresses_up_to = Health::kDrained;
  EXPECT_THAT(Plan({a_}, {Original("web", 1, Health::kDrained)}), IsEmpty());
  EXPECT_THAT(Plan({a_}, {Original("web", 1, Health::kFailing)}), ElementsAre("add 10.0.0.1"));
  rules_.suppresses_up_to.reset();
  EXPECT_THAT(Plan({a_}, {a_}), ElementsAre("add 10.0.0.1"));
}

TEST_F(BridgePlanTest, ARefusedUpdateWaitsAndLeavesNoHealthyCopyOfAFailedOriginal) {
  const Instance failed = Original("web", 1, Health::kFailing);
  ASSERT_THAT(Plan({failed}, {ListedCopy(a_)}), ElementsAre("update 10.0.0.1"));
  EXPECT_TRUE(RecordWrite(writes_[0], absl::InvalidArgumentError("too large"), At(0), &memory_));
  ASSERT_THAT(Plan({failed, b_}, {ListedCopy(a_)}), ElementsAre("add 10.0.0.2", "remove 10.0.0.1"));
  RecordWrite(writes_[1], absl::OkStatus(), At(0), &memory_);
  EXPECT_THAT(Plan({failed}, {ListedCopy(a_)}), IsEmpty());
  ASSERT_THAT(Plan({failed}, {}, 1), ElementsAre("add 10.0.0.1"));
  EXPECT_FALSE(RecordWrite(writes_[0], absl::InvalidArgumentError("too large"), At(1), &memory_));
}

// Two registries and a bridge, in steps of one second. Programs start, fail, stop and move. The bridge gets
// old lists, and for up to a minute lists that are empty or partial.
class BridgeDay {
 public:
  struct Errors {
    int64_t live = 0;        // seconds of healthy originals
    int64_t missing = 0;     // of those, the seconds without a healthy entry on the other side
    int64_t dead = 0;        // seconds of healthy copies without a healthy original
    int wrong_removals = 0;  // of a healthy original's copy, when that original has not changed for a minute
  };

  BridgeDay(uint64_t seed, bool has_guards) : random_(seed), has_guards_(has_guards) {
    for (int host = 0; host < kPrograms; ++host) Place(host, host % 4 == 0 ? 1 : 0, Health::kPassing);
  }

  void Play(int seconds, bool is_calm, Errors* errors) {
    for (int i = 0; i < seconds; ++i, ++now_) {
      if (!is_calm) Disturb();
      for (Side& side : sides_) {
        side.history.push_front(side.instances);
        if (side.history.size() > kLag) side.history.pop_back();
      }
      writes_ = 0;
      for (const int target : {0, 1}) Pass(target, is_calm, errors);
      Count(errors);
    }
  }
  size_t writes() const { return writes_; }

 private:
  static constexpr int kPrograms = 24;
  static constexpr size_t kLag = 8;
  using Instances = std::map<std::string, Instance>;  // by node and id
  struct Side {
    Instances instances;
    std::deque<Instances> history;
    Memory memory;
    int faulty_until = -1000;
    bool is_empty = false;  // or partial
  };

  bool OneIn(uint64_t count) { return random_() % count == 0; }

  void Place(int host, int side, Health health) {
    const Instance instance = Original(absl::StrCat("service", host % 7), host, health);
    for (Side& each : sides_) each.instances.erase(instance.node + instance.id);
    if (side < 2) sides_[side].instances[instance.node + instance.id] = instance;
    changed_at_[instance.address] = now_;
  }

  void Disturb() {
    if (OneIn(10)) {
      const int host = static_cast<int>(random_() % kPrograms),
                side = OneIn(5) ? 2 : static_cast<int>(random_() % 2);
      Place(host, side, OneIn(4) ? Health::kFailing : Health::kPassing);
    }
    Side& side = sides_[random_() % 2];
    if (now_ > side.faulty_until + 200 && OneIn(100)) {
      side.faulty_until = now_ + static_cast<int>(random_() % 60);
      side.is_empty = OneIn(2);
    }
  }

  Listing ListOf(const Side& side, bool is_calm) {
    std::vector<Instance> listed;
    const bool is_faulty = now_ < side.faulty_until;
    for (const auto& [key, instance] : side.history[is_calm ? 0 : random_() % side.history.size()]) {
      if (!is_faulty || (!side.is_empty && instance.service < "service2")) listed.push_back(instance);
    }
    return ListingOf(std::move(listed));
  }

  void Pass(int target, bool is_calm, Errors* errors) {
    Side &to = sides_[target], &from = sides_[1 - target];
    // An empty list lacks the anchor. A partial one has it.
    const Rules rules{.bridge = "test",
                      .settle = absl::Seconds(has_guards_ ? 90 : 0),
                      .trusts_source = !has_guards_ || !from.is_empty || now_ >= from.faulty_until + 90,
                      .source_has_anchor = now_ >= from.faulty_until,
                      .source_can_list_a_part = true};
    const Listing source = ListOf(from, is_calm), listed = ListOf(to, is_calm);
    const absl::Time now = absl::FromUnixSeconds(now_);
    for (const Write& write : PlanWrites(source, listed, rules, now, &to.memory)) {
      ++writes_;
      const std::string key = write.copy.node + write.copy.id;
      ASSERT_TRUE(write.copy.is_copy_by("test"));
      ASSERT_TRUE(!to.instances.contains(key) || !to.instances.at(key).is_original());
      if (!is_calm && OneIn(20)) {
        RecordWrite(write, OneIn(2) ? absl::UnavailableError("") : absl::InternalError(""), now, &to.memory);
        continue;
      }
      if (write.kind == Write::Kind::kRemove) {
        to.instances.erase(key);
        if (HasHealthy(from, write.copy, /*only_originals=*/true) &&
            now_ - changed_at_[write.copy.address] > 60)
          ++errors->wrong_removals;
      } else {
        to.instances[key] = Completed(write.copy);
      }
      RecordWrite(write, absl::OkStatus(), now, &to.memory);
    }
  }

  static bool HasHealthy(const Side& side, const Instance& program, bool only_originals) {
    return std::ranges::any_of(side.instances, [&](const auto& entry) {
      return entry.second.address == program.address && entry.second.is_healthy() &&
             (!only_originals || entry.second.is_original());
    });
  }

  void Count(Errors* errors) const {
    for (const int side : {0, 1}) {
      for (const auto& [key, instance] : sides_[side].instances) {
        if (!instance.is_healthy()) continue;
        if (HasHealthy(sides_[1 - side], instance, !instance.is_original())) {
          errors->live += instance.is_original() ? 1 : 0;
        } else if (instance.is_original()) {
          ++errors->live;
          ++errors->missing;
        } else {
          ++errors->dead;
        }
      }
    }
  }

  std::mt19937_64 random_;
  const bool has_guards_;
  Side sides_[2];
  std::map<std::string, int> changed_at_;
  int now_ = 0;
  size_t writes_ = 0;
};

BridgeDay::Errors PlayBridgeDays(bool has_guards) {
  BridgeDay::Errors errors;
  for (uint64_t seed = 0; seed < 12; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    BridgeDay day(seed, has_guards);
    day.Play(600, /*is_calm=*/false, &errors);
    BridgeDay::Errors while_settling, at_rest;
    day.Play(200, /*is_calm=*/true, &while_settling);
    for (int second = 0; second < 20; ++second) {
      day.Play(1, /*is_calm=*/true, &at_rest);
      EXPECT_EQ(day.writes(), 0u);
    }
    EXPECT_EQ(at_rest.missing, 0);
    EXPECT_EQ(at_rest.dead, 0);
  }
  std::cout << (has_guards ? "with" : "without") << " guards, in " << errors.live
            << " seconds of live instances: " << errors.missing << " missing, " << errors.dead
            << " dead but listed, " << errors.wrong_removals << " wrong removals\n";
  return errors;
}

TEST(BridgeDaysTest, StaleEmptyAndPartialListsRemoveNoLiveInstanceAndTheBridgeComesToRest) {
  const BridgeDay::Errors guarded = PlayBridgeDays(true), naive = PlayBridgeDays(false);
  EXPECT_EQ(guarded.wrong_removals, 0);
  EXPECT_GT(naive.wrong_removals, 100) << "the lists are too good to need the guards";
  // Most of both errors is the age of the lists.
  EXPECT_LT(guarded.missing, guarded.live / 40);
  EXPECT_LT(guarded.dead, guarded.live / 15);
}

}  // namespace
}  // namespace cairn::client::bridge
