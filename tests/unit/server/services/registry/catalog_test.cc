#include "server/services/registry/catalog.h"

#include <map>
#include <random>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/services/registry/registry_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::INSTANCE_STATE_CRITICAL;
using cairn::v1::INSTANCE_STATE_PASSING;
using storage::Revision;
using testing::ElementsAre;

class CatalogTest : public testing::Test {
 protected:
  CatalogTest() { catalog_.BeginAt(Revision(1)); }

  InstanceChanged Put(const std::string& service, const std::string& id, const RecordFields& fields = {}) {
    return Change(KeyOf(service, id), RecordOf(service, id, fields));
  }
  InstanceChanged Delete(const std::string& service, const std::string& id) {
    return Change(KeyOf(service, id), std::nullopt);
  }
  InstanceChanged Change(const std::string& key, const std::optional<std::string>& record) {
    ++revision_;
    std::string_view view;
    if (record.has_value()) view = *record;
    InstanceChanged change;
    catalog_.Apply(key, record.has_value() ? &view : nullptr, revision_, &change);
    catalog_.Advance(revision_);
    return change;
  }
  std::vector<std::string> Ids(const std::string& service) {
    std::vector<std::string> ids;
    const CatalogService* found = catalog_.Find("default", service);
    if (found == nullptr) return ids;
    for (const auto& [id, instance] : found->instances) ids.push_back(id);
    return ids;
  }
  Revision ChangedAt(const std::string& service) { return catalog_.ChangedAt("default", service); }

  Catalog catalog_;
  Revision revision_{1};
};

TEST_F(CatalogTest, ShowsInstancesOrderedById) {
  Put("web", "b");
  Put("web", "a");
  Put("db", "c");
  EXPECT_THAT(Ids("web"), ElementsAre("a", "b"));
  EXPECT_EQ(catalog_.services(), 2u);
  EXPECT_EQ(catalog_.instances(), 3u);
}

TEST_F(CatalogTest, ChangeTellsWhatWasBeforeAndIsAfter) {
  const InstanceChanged born = Put("web", "a");
  EXPECT_EQ(born.before, nullptr);
  ASSERT_NE(born.after, nullptr);
  EXPECT_EQ(born.after->mod_revision(), revision_);
  const InstanceChanged ill = Put("web", "a", {.state = INSTANCE_STATE_CRITICAL});
  EXPECT_EQ(ill.before, born.after);
  EXPECT_EQ(ill.after->shown.state(), INSTANCE_STATE_CRITICAL);
  const InstanceChanged gone = Delete("web", "a");
  EXPECT_EQ(gone.id, "a");
  EXPECT_EQ(gone.before, ill.after);
  EXPECT_EQ(gone.after, nullptr);
}

TEST_F(CatalogTest, KeysOfOtherTablesAndUnknownInstancesArePassedOver) {
  InstanceChanged change;
  const std::string_view record = "anything";
  EXPECT_EQ(catalog_.Apply("k/v", &record, Revision(2), &change), nullptr);
  EXPECT_EQ(catalog_.Apply(KeyOf("web", "a"), nullptr, Revision(2), &change), nullptr);
  EXPECT_EQ(catalog_.services(), 0u);
}

TEST_F(CatalogTest, CountsInstancesByState) {
  Put("web", "a");
  Put("web", "b", {.state = INSTANCE_STATE_CRITICAL});
  EXPECT_EQ(catalog_.instances_in(INSTANCE_STATE_PASSING), 1u);
  EXPECT_EQ(catalog_.instances_in(INSTANCE_STATE_CRITICAL), 1u);
  EXPECT_EQ(catalog_.Find("default", "web")->healthy, 1u);
  Put("web", "b");
  Delete("web", "a");
  EXPECT_EQ(catalog_.instances_in(INSTANCE_STATE_PASSING), 1u);
  EXPECT_EQ(catalog_.instances_in(INSTANCE_STATE_CRITICAL), 0u);
  EXPECT_EQ(catalog_.Find("default", "web")->healthy, 1u);
}

TEST_F(CatalogTest, EncodedInstancesAreMadeOnceUntilTheServiceChanges) {
  Put("web", "a");
  Put("web", "b", {.state = INSTANCE_STATE_CRITICAL});
  CatalogService* service = catalog_.Find("default", "web");
  cairn::v1::Selector selector;
  selector.set_only_healthy(true);
  const InstanceSelector healthy(selector);
  const CatalogService::Encoded first = catalog_.EncodedOf(*service, healthy);
  EXPECT_EQ(first.count, 1u);
  EXPECT_EQ(catalog_.EncodedOf(*service, healthy).bytes, first.bytes);
  EXPECT_EQ(catalog_.EncodedOf(*service, InstanceSelector()).count, 2u);
  Put("web", "b");
  const CatalogService::Encoded second = catalog_.EncodedOf(*service, healthy);
  EXPECT_EQ(second.count, 2u);
  cairn::v1::DiscoverResponse response;
  ASSERT_TRUE(response.ParseFromString(*second.bytes));
  EXPECT_EQ(response.instances(1).id(), "b");
  EXPECT_EQ(response.instances(1).mod_revision(), revision_.value());
}

TEST_F(CatalogTest, ChangedAtMovesWithTheScopeAlone) {
  Put("web", "a");
  const Revision web = revision_;
  Put("db", "a");
  EXPECT_EQ(ChangedAt("web"), web);
  EXPECT_EQ(ChangedAt("db"), revision_);
  EXPECT_EQ(catalog_.ChangedAt("default", ""), revision_);
  EXPECT_EQ(catalog_.ChangedAt("", ""), revision_);
  EXPECT_EQ(catalog_.ChangedAt("elsewhere", ""), Revision(1));
  Delete("web", "a");
  EXPECT_EQ(ChangedAt("web"), revision_);
  const Revision removed = revision_;
  catalog_.Advance(revision_ + 1000);  // of other tables
  EXPECT_EQ(catalog_.ChangedAt("", ""), removed);
}

TEST_F(CatalogTest, ChangedAtNeverGoesBackWhenTheCatalogIsReadAnew) {
  Put("web", "a");
  Delete("web", "a");
  const Revision before = ChangedAt("web");
  catalog_.BeginAt(revision_);
  EXPECT_GE(ChangedAt("web"), before);
  catalog_.BeginAt(Revision(1));  // of a state that was found to be the right one
  EXPECT_GE(ChangedAt("web"), before);
}

TEST_F(CatalogTest, KnowsDifferencesUntilRemovalsAreForgotten) {
  Put("web", "keep");
  const Revision before = revision_;
  for (size_t i = 0; i < registry_limits::kRemovalsKept; ++i) {
    Put("web", "brief");
    Delete("web", "brief");
  }
  const CatalogService* service = catalog_.Find("default", "web");
  EXPECT_TRUE(catalog_.KnowsSince(service, before));
  Put("web", "brief");
  Delete("web", "brief");
  EXPECT_FALSE(catalog_.KnowsSince(service, before));
  EXPECT_TRUE(catalog_.KnowsSince(service, before + 2));  // behind the forgotten one
}

TEST_F(CatalogTest, AllServicesTogetherRememberALimitedNumberOfRemovals) {
  const auto turn_over = [this](const std::string& service) {
    Put(service, "brief");
    Delete(service, "brief");
  };
  const Revision before = revision_;
  Put("early", "keep");
  turn_over("early");
  const Revision first = revision_;
  turn_over("early");
  const Revision second = revision_;
  for (size_t i = 0; i < registry_limits::kAllRemovalsKept - 2; ++i) turn_over("s" + std::to_string(i % 64));
  const CatalogService* early = catalog_.Find("default", "early");
  EXPECT_TRUE(catalog_.KnowsSince(early, before));
  turn_over("s0");
  EXPECT_FALSE(catalog_.KnowsSince(early, before));
  EXPECT_TRUE(catalog_.KnowsSince(early, first)) << "the oldest goes first";
  turn_over("s0");
  EXPECT_FALSE(catalog_.KnowsSince(early, first));
  EXPECT_TRUE(catalog_.KnowsSince(early, second));
  EXPECT_TRUE(catalog_.KnowsSince(catalog_.Find("default", "s1"), second));
}

TEST_F(CatalogTest, TheSpellingsOfAServiceShareAnIndexThatNeverGoesBack) {
  Put("web", "a");
  Put("Web", "a");
  Delete("Web", "a");
  const Revision gone = revision_;
  EXPECT_EQ(catalog_.Spellings("default", "WEB").size(), 2u);
  EXPECT_EQ(catalog_.AnySpellingChangedAt("default", "WEB"), gone);
  for (size_t i = 0; i < registry_limits::kEmptyServicesKept; ++i) {
    Put("s" + std::to_string(i), "a");
    Delete("s" + std::to_string(i), "a");
  }
  EXPECT_THAT(catalog_.Spellings("default", "WEB"), testing::ElementsAre(catalog_.Find("default", "web")));
  EXPECT_EQ(catalog_.AnySpellingChangedAt("default", "WEB"), gone);
  EXPECT_LT(ChangedAt("web"), gone);
}

TEST_F(CatalogTest, ForgetsServicesLongWithoutInstancesButNotThatTheyChanged) {
  Put("first", "a");
  Delete("first", "a");
  const Revision gone = revision_;
  for (size_t i = 0; i < registry_limits::kEmptyServicesKept; ++i) {
    Put("s" + std::to_string(i), "a");
    Delete("s" + std::to_string(i), "a");
  }
  EXPECT_EQ(catalog_.Find("default", "first"), nullptr);
  EXPECT_EQ(catalog_.services(), 0u);
  EXPECT_EQ(ChangedAt("first"), gone);
  EXPECT_FALSE(catalog_.KnowsSince(nullptr, gone - 1));
  EXPECT_TRUE(catalog_.KnowsSince(nullptr, gone));
  EXPECT_NE(catalog_.Find("default", "s0"), nullptr);
}

TEST_F(CatalogTest, ANodesNameWithAZeroByteIsNobodys) {
  Put("web", "n1/a");
  catalog_.VisitNode("default", std::string("n1\0web", 6), [](const cairn::v1::Instance&) {
    ADD_FAILURE() << "there is no such node";
    return false;
  });
}

TEST_F(CatalogTest, TagsOfAServiceAreSortedAndEachOnce) {
  Put("web", "a", {.tags = {"v2", "blue"}});
  Put("web", "b", {.tags = {"blue"}});
  EXPECT_THAT(catalog_.Find("default", "web")->tags,
              ElementsAre(testing::Pair("blue", 2), testing::Pair("v2", 1)));
  Delete("web", "a");
  EXPECT_THAT(catalog_.Find("default", "web")->tags, ElementsAre(testing::Pair("blue", 1)));
}

// What can be seen of a catalog at a revision.
std::string Describe(const Catalog& catalog) {
  std::string text;
  catalog.VisitServices({}, {}, [&](const CatalogService& service) {
    text +=
        service.name.name_space + "/" + service.name.service + " " + std::to_string(service.healthy) + ":";
    for (const auto& [id, instance] : service.instances) {
      text += id + "=" + instance->encoded + "@" + std::to_string(instance->lease) + ",";
      EXPECT_EQ(service.troubled.contains(id), instance->shown.state() != INSTANCE_STATE_PASSING);
    }
    for (const auto& [id, instance] : service.troubled) text += id + "!" + instance->encoded;
    return true;
  });
  text += std::to_string(catalog.instances());
  for (int state = 0; state < cairn::v1::InstanceState_ARRAYSIZE; ++state) {
    text += " " + std::to_string(catalog.instances_in(static_cast<cairn::v1::InstanceState>(state)));
  }
  return text;
}

// Found by its node, each instance of the namespace is there once.
void ExpectFoundByNode(const Catalog& catalog) {
  using Ids = std::map<std::string, std::vector<std::string>>;  // by node
  Ids all;
  catalog.VisitServices("default", {}, [&](const CatalogService& service) {
    if (service.name.name_space != "default") return false;
    for (const auto& [id, instance] : service.instances)
      all[std::string(NodeNameOf(instance->shown))].push_back(service.name.service + " " + id);
    return true;
  });
  Ids found;
  for (const char* node : {"n0", "n1", "10.0.0.0", "10.0.0.1"}) {
    catalog.VisitNode("default", node, [&](const cairn::v1::Instance& instance) {
      found[node].push_back(instance.service() + " " + instance.id());
      return true;
    });
  }
  EXPECT_EQ(found, all);
}

TEST(CatalogPropertyTest, EqualsOneReadFromTheRecordsAfterAnyChanges) {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937 random(seed);
    const auto below = [&](uint32_t n) { return random() % n; };
    Catalog followed;
    followed.BeginAt(Revision(1));
    struct Stored {
      std::string record;
      Revision mod_revision;
    };
    std::map<std::string, Stored> records;
    Revision revision(1);
    for (int step = 0; step < 400; ++step) {
      ++revision;
      const std::string service = "s" + std::to_string(below(5));
      const uint32_t number = below(8);
      const std::string id =
          (number < 4 ? "n" + std::to_string(number % 2) + "/" : "") + std::to_string(number);
      const std::string key = KeyOf(service, id, below(4) == 0 ? "other" : "default");
      const Revision changed_before = followed.ChangedAt("default", service);
      InstanceChanged change;
      if (below(3) == 0) {
        followed.Apply(key, nullptr, revision, &change);
        records.erase(key);
      } else {
        const auto state = static_cast<cairn::v1::InstanceState>(1 + below(4));
        const std::string record = RecordOf(service, id,
                                            {.state = state,
                                             .lease = -static_cast<int64_t>(below(100)),
                                             .address = "10.0.0." + std::to_string(below(2))});
        const std::string_view view = record;
        followed.Apply(key, &view, revision, &change);
        records[key] = {record, revision};
      }
      followed.Advance(revision);
      EXPECT_GE(followed.ChangedAt("default", service), changed_before);
      if (step % 40 != 39) continue;
      Catalog read;
      read.BeginAt(revision);
      for (const auto& [stored, value] : records) read.Load(stored, value.record, value.mod_revision);
      ASSERT_EQ(Describe(followed), Describe(read));
      ExpectFoundByNode(followed);
      ExpectFoundByNode(read);
    }
  }
}

TEST(CatalogHostTest, ALoadedCatalogShowsTheStateOfAHostAsOneThatHasFollowedIt) {
  const std::vector<std::pair<std::string, std::string>> records = {
      {KeyOf("web", "a"), RecordOf("web", "a", {.held = true})},
      {KeyOf("web", "b"), RecordOf("web", "b", {.address = "10.0.0.2"})},
      {KeyOf("10.0.0.1", "10.0.0.1/", kConsulNodes),
       RecordOf("10.0.0.1", "10.0.0.1/", {.state = cairn::v1::INSTANCE_STATE_CRITICAL}, kConsulNodes)}};
  Catalog followed, loaded, reversed;
  std::vector<std::string> told;
  const auto apply = [&](const std::string& key, const std::string_view* record, int64_t revision) {
    InstanceChanged change;
    followed.FollowNode(*followed.Apply(key, record, storage::Revision(revision), &change),
                        storage::Revision(revision),
                        [&told](CatalogService&, const InstanceChanged& one) { told.push_back(one.id); });
  };
  for (size_t i = 0; i < records.size(); ++i) {
    const std::string_view record = records[i].second;
    apply(records[i].first, &record, 2 + static_cast<int64_t>(i));
    loaded.Load(records[i].first, record, storage::Revision(2));
    reversed.Load(records[2 - i].first, records[2 - i].second, storage::Revision(2));
  }
  for (const Catalog* catalog : {&followed, &loaded, &reversed}) {
    EXPECT_EQ(catalog->FindInstance("default", "web", "a")->shown.state(),
              cairn::v1::INSTANCE_STATE_CRITICAL);
    EXPECT_EQ(catalog->Find("default", "web")->healthy, 1U);
    EXPECT_EQ(catalog->degraded_services(), 0U);
  }
  apply(records[2].first, nullptr, 9);
  EXPECT_EQ(told, (std::vector<std::string>{"a", "a"}));
  EXPECT_EQ(followed.Find("default", "web")->healthy, 2U);
  EXPECT_EQ(followed.FindInstance("default", "web", "a")->mod_revision(), storage::Revision(9));
  EXPECT_EQ(followed.ChangedAt("default", "web"), storage::Revision(9));
}

}  // namespace
}  // namespace cairn::server
