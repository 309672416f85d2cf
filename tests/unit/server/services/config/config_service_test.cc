#include "server/services/config/service/config_service.h"

#include <cstdint>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "storage/tables/config/config_keys.h"
#include "tests/unit/server/services/config/config_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

using cairn::v1::ConfigEdit;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::Pair;
using testing::UnorderedElementsAre;

// --- Releases ---

TEST_F(ConfigServiceTest, WhatIsPublishedIsReadWithItsRelease) {
  const auto published = Publish(Set({{"db.url", "x"}, {"log", "info"}}));
  ASSERT_TRUE(published.ok()) << published.status();
  EXPECT_EQ(published->release().number(), 1u);
  EXPECT_EQ(published->release().author(), "ann");
  EXPECT_EQ(published->release().time_ms(), 1'700'000'000'000);
  const auto got = Get();
  ASSERT_TRUE(got.ok());
  EXPECT_EQ(got->release(), 1u);
  EXPECT_EQ(got->version(), "acme/prod/shop@1");
  EXPECT_EQ(got->changed_revision(), published->header().revision());
  EXPECT_THAT(Effective(), UnorderedElementsAre(Pair("db.url", "x"), Pair("log", "info")));
}

TEST_F(ConfigServiceTest, LiteralDotsAreCheckedAndStored) {
  const ConfigEdit plain = Set({{"hosts.a.example", "x"}});
  ConfigEdit dotted = plain;
  dotted.mutable_set(0)->add_literal_dots(7);
  MustPublish(plain);
  MustPublish(dotted);
  EXPECT_THAT(Get()->items(0).literal_dots(), ElementsAre(7));
  for (const uint32_t wrong : {5, 7, 8, 99}) {
    ConfigEdit edit = dotted;
    edit.mutable_set(0)->add_literal_dots(wrong);
    EXPECT_THAT(std::string(Publish(edit).status().message()), HasSubstr("literal_dots"));
  }
}

TEST_F(ConfigServiceTest, AMemberThatStartsReadsItAllAgain) {
  MustPublish(Set({{"a", "1"}}));
  Open();
  EXPECT_THAT(Effective(), ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, PublishingOverANewerReleaseNamesWhatChangedSince) {
  MustPublish(Set({{"a", "1"}, {"b", "1"}}));
  MustPublish(Set({{"b", "2"}, {"c", "1"}}));
  cairn::v1::PublishRequest late = Publication(kShop, Set({{"a", "9"}}));
  late.set_base(1);
  const auto refused = Call(&Config::Publish, late);
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kAborted);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("release 2 is current"));
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("ann"));
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("changed b; added c"));
}

TEST_F(ConfigServiceTest, ADryRunAnswersTheDifferenceAndPublishesNothing) {
  MustPublish(Set({{"a", "1"}}));
  cairn::v1::PublishRequest request = Publication(kShop, Set({{"a", "2"}, {"b", "1"}}));
  request.set_dry_run(true);
  const auto dry = Call(&Config::Publish, request);
  ASSERT_TRUE(dry.ok()) << dry.status();
  EXPECT_EQ(dry->release().number(), 2u);
  ASSERT_EQ(dry->diff().items_size(), 2);
  EXPECT_EQ(dry->diff().items(0).before().value(), "1");
  EXPECT_FALSE(dry->diff().items(1).has_before());
  EXPECT_THAT(Effective(), ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, ADryRunNamesTheReleaseThatThePublicationWould) {
  const auto expect = [&](auto method, auto request, bool unchanged, uint64_t release) {
    for (const bool dry_run : {true, false}) {
      request.set_namespace_(kShop);
      request.set_dry_run(dry_run);
      const auto response = Call(method, request);
      ASSERT_TRUE(response.ok()) << response.status();
      EXPECT_EQ(response->unchanged(), unchanged) << "dry run " << dry_run;
      EXPECT_EQ(response->release().number(), release) << "dry run " << dry_run;
    }
  };
  MustPublish(Set({{"a", "1"}}));
  expect(&Config::Publish, Publication(kShop, Set({{"a", "1"}}, cairn::v1::CONFIG_FORMAT_UNSPECIFIED)), true,
         1);
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"a", "1"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  cairn::v1::PublishRequest draft;
  draft.set_draft("draft");
  expect(&Config::Publish, draft, false, 2);
  cairn::v1::RollbackRequest rollback;
  rollback.set_to(1);
  expect(&Config::Rollback, rollback, true, 2);
  MustPublish(Set({{"a", "2"}}));
  expect(&Config::Rollback, rollback, false, 4);
}

TEST_F(ConfigServiceTest, PublicationsWithoutABaseFollowEachOther) {
  constexpr int kMany = 24;
  ConfigEdit schema;
  schema.set_schema(R"({"type": "object"})");
  MustPublish(schema);
  const int proposals = kernel_.proposals();
  int published = 0;
  for (int i = 0; i < kMany; ++i) {
    service_->Publish(Caller::Anonymous(), Publication(kShop, Set({{absl::StrCat("k", i), "1"}})),
                      [&](const auto& response) {
                        EXPECT_TRUE(response.ok()) << response.status();
                        ++published;
                      });
  }
  kernel_.Settle();
  EXPECT_EQ(published, kMany);
  EXPECT_EQ(kernel_.proposals() - proposals, kMany) << "none in vain";
  EXPECT_EQ(Effective().size(), size_t{kMany});
}

TEST_F(ConfigServiceTest, PublicationsThatWaitForOthersAreLimitedAndEndWithTheMember) {
  int refused = 0;
  int ended = 0;
  for (int i = 0; i < 105; ++i) {
    service_->Publish(Caller::Anonymous(),
                      Publication(kShop, Set({{"a", "{}"}}, cairn::v1::CONFIG_FORMAT_JSON)),
                      [&](const auto& response) {
                        refused += absl::IsResourceExhausted(response.status()) ? 1 : 0;
                        ended += absl::IsUnavailable(response.status()) ? 1 : 0;
                      });
  }
  EXPECT_EQ(refused, 4) << "one is under way, and 100 wait";
  service_->Stop();
  EXPECT_EQ(ended, 101);
  kernel_.Settle();
  EXPECT_EQ(kernel_.proposals(), 0);
}

TEST_F(ConfigServiceTest, APublicationThatWaitedForOthersTooLongNeverHappens) {
  kernel_.set_proposal_time(config_limits::kPublishTimeLimit + absl::Seconds(1));
  absl::Status first = absl::UnknownError("no answer"), second = first;
  const cairn::v1::PublishRequest request =
      Publication(kShop, Set({{"a", "{}"}}, cairn::v1::CONFIG_FORMAT_JSON));
  service_->Publish(Caller::Anonymous(), request, [&](const auto& response) { first = response.status(); });
  service_->Publish(Caller::Anonymous(), request, [&](const auto& response) { second = response.status(); });
  kernel_.Settle();
  EXPECT_TRUE(first.ok()) << first;
  EXPECT_TRUE(absl::IsResourceExhausted(second)) << second;
}

TEST_F(ConfigServiceTest, ADryRunRefusesParentsAsThePublicationWould) {
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents(Set({{"b", "1"}}), {{kBase, 0}}));
  const auto dry_run = [&](const std::string& name, const std::string& parent, uint64_t release) {
    cairn::v1::PublishRequest request = Publication(name, WithParents({}, {{parent, release}}));
    request.set_dry_run(true);
    return Call(&Config::Publish, request).status();
  };
  EXPECT_TRUE(dry_run("t/e/new", kShop, 1).ok());
  for (const auto& [name, parent, release] : std::vector<std::tuple<std::string, std::string, uint64_t>>{
           {kBase, kShop, 0}, {kBase, kShop, 1}, {kShop, "t/e/none", 0}, {kShop, kBase, 7}}) {
    const absl::Status status = dry_run(name, parent, release);
    EXPECT_FALSE(status.ok()) << name << " " << parent << "@" << release;
    cairn::v1::PublishRequest request = Publication(name, WithParents({}, {{parent, release}}));
    EXPECT_EQ(Call(&Config::Publish, request).status(), status);
  }
}

TEST_F(ConfigServiceTest, ANameThatIsNoTextIsRefused) {
  const cairn::v1::ConfigClientIdentity identity = Identity("M\xfcller", "early");
  EXPECT_EQ(CheckConfigClient(identity).code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(ConfigServiceTest, ADraftIsPublishedByItsName) {
  MustPublish(Set({{"a", "1"}}));
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "2"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  cairn::v1::DiffReleasesRequest diff;
  diff.set_namespace_(kShop);
  diff.set_draft("draft");
  const auto shown = Call(&Config::Diff, diff);
  ASSERT_TRUE(shown.ok()) << shown.status();
  ASSERT_EQ(shown->diff().items_size(), 1);
  EXPECT_EQ(shown->diff().items(0).key(), "b");
  cairn::v1::PublishRequest publish;
  publish.set_namespace_(kShop);
  publish.set_draft("draft");
  const auto published = Call(&Config::Publish, publish);
  ASSERT_TRUE(published.ok()) << published.status();
  EXPECT_THAT(Effective(), UnorderedElementsAre(Pair("a", "1"), Pair("b", "2")));
  EXPECT_EQ(Call(&Config::Publish, publish).status().code(), absl::StatusCode::kNotFound);
}

TEST_F(ConfigServiceTest, ADraftWhoseBaseIsOldIsRefusedWithTheDifference) {
  MustPublish(Set({{"a", "1"}}));
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "2"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  MustPublish(Set({{"a", "2"}}));
  cairn::v1::PublishRequest publish;
  publish.set_namespace_(kShop);
  publish.set_draft("draft");
  const auto refused = Call(&Config::Publish, publish);
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kAborted);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("changed a"));
}

TEST_F(ConfigServiceTest, HistoryAndDifferencesOfAnyTwoReleasesAreAnswered) {
  MustPublish(Set({{"a", "1"}}));
  MustPublish(Set({{"a", "2"}}));
  ASSERT_TRUE(Rollback(1).ok());
  cairn::v1::HistoryRequest history;
  history.set_namespace_(kShop);
  const auto answer = Call(&Config::History, history);
  ASSERT_TRUE(answer.ok());
  ASSERT_EQ(answer->releases_size(), 3);
  EXPECT_EQ(answer->releases(0).number(), 3u);
  EXPECT_EQ(answer->releases(0).restored(), 1u);
  EXPECT_EQ(answer->releases(0).state(), cairn::v1::RELEASE_STATE_CURRENT);
  EXPECT_EQ(answer->releases(2).state(), cairn::v1::RELEASE_STATE_PAST);
  cairn::v1::DiffReleasesRequest diff;
  diff.set_namespace_(kShop);
  diff.set_from(1);
  diff.set_to(3);
  EXPECT_THAT(Call(&Config::Diff, diff)->diff().items(), IsEmpty());
  diff.set_to(2);
  EXPECT_EQ(Call(&Config::Diff, diff)->diff().items_size(), 1);
  diff.set_to(9);
  EXPECT_EQ(Call(&Config::Diff, diff).status().code(), absl::StatusCode::kNotFound);
}

TEST_F(ConfigServiceTest, HistoryLeavesTheSchemasOut) {
  ConfigEdit edit;
  edit.set_schema(R"({"type": "object"})");
  MustPublish(edit);
  cairn::v1::HistoryRequest history;
  history.set_namespace_(kShop);
  const auto answer = Call(&Config::History, history);
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_EQ(answer->releases_size(), 1);
  EXPECT_EQ(answer->releases(0).schema(), "");
  cairn::v1::GetReleaseRequest release;
  release.set_namespace_(kShop);
  EXPECT_EQ(Call(&Config::GetRelease, release)->release().schema(), edit.schema());
}

TEST_F(ConfigServiceTest, HistorySurvivesCompactionOfTheStore) {
  MustPublish(Set({{"a", "1"}}));
  MustPublish(Set({{"a", "2"}}));
  internal::Command compact;
  compact.mutable_compact()->set_revision(kernel_.store().revision().value());
  kernel_.Propose(Caller::Anonymous(), std::move(compact),
                  [](storage::Result&& result) { EXPECT_EQ(result.error, ClientError::kOk); });
  kernel_.Settle();
  Open();
  cairn::v1::GetReleaseRequest request;
  request.set_namespace_(kShop);
  request.set_number(1);
  const auto release = Call(&Config::GetRelease, request);
  ASSERT_TRUE(release.ok()) << release.status();
  EXPECT_EQ(release->items(0).value(), "1");
}

TEST_F(ConfigServiceTest, NamesKeysAndSizesAreChecked) {
  EXPECT_THAT(std::string(Publish(Set({{"a", "1"}}), "acme/shop").status().message()),
              HasSubstr("tenant/environment/application"));
  EXPECT_EQ(Publish(Set({{"a\tb", "1"}})).status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(Publish(Set({{"a", std::string((1 << 20) + 1, 'x')}})).status().code(),
            absl::StatusCode::kInvalidArgument);
  ConfigEdit twice = Set({{"a", "1"}});
  twice.add_remove("a");
  EXPECT_THAT(std::string(Publish(twice).status().message()), HasSubstr("twice"));
}

// --- Inheritance ---

TEST_F(ConfigServiceTest, TheNearestValueWinsAndItsOriginIsTold) {
  MustPublish(Set({{"a", "far"}, {"b", "far"}, {"c", "far"}}), "acme/prod/far");
  MustPublish(WithParents(Set({{"a", "base"}, {"b", "base"}}), {{"acme/prod/far", 0}}), kBase);
  MustPublish(Set({{"b", "second"}, {"c", "second"}}), "acme/prod/second");
  MustPublish(WithParents(Set({{"a", "own"}}), {{kBase, 0}, {"acme/prod/second", 0}}));
  EXPECT_THAT(Effective(), UnorderedElementsAre(Pair("a", "own"), Pair("b", "base from acme/prod/base"),
                                                Pair("c", "second from acme/prod/second")));
}

TEST_F(ConfigServiceTest, AHiddenItemHidesWhatParentsGive) {
  MustPublish(Set({{"a", "1"}, {"b", "1"}}), kBase);
  ConfigEdit edit = WithParents({}, {{kBase, 0}});
  edit.add_set()->set_key("a");
  edit.mutable_set(0)->set_hidden(true);
  MustPublish(edit);
  EXPECT_THAT(Effective(), ElementsAre(Pair("b", "1 from acme/prod/base")));
}

TEST_F(ConfigServiceTest, AParentsReleaseReachesItsChildrenUnlessTheyHavePinnedOne) {
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents({}, {{kBase, 0}}));
  MustPublish(WithParents({}, {{kBase, 1}}), "acme/prod/pinned");
  MustPublish(Set({{"a", "2"}}), kBase);
  EXPECT_THAT(Effective(), ElementsAre(Pair("a", "2 from acme/prod/base")));
  EXPECT_THAT(Effective({}, "acme/prod/pinned"), ElementsAre(Pair("a", "1 from acme/prod/base")));
}

// --- Validation ---

TEST_F(ConfigServiceTest, WhatIsNotWellFormedIsNeverPublished) {
  const auto refused = Publish(Set({{"f", "{\"a\": }"}}, cairn::v1::CONFIG_FORMAT_JSON));
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("item f is no well-formed JSON"));
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"f", "a: [1"}}, cairn::v1::CONFIG_FORMAT_YAML);
  EXPECT_EQ(Call(&Config::EditDraft, edit).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(ConfigServiceTest, ANewSchemaIsTriedOnWhatThereIs) {
  MustPublish(Set({{"port", "80"}}, cairn::v1::CONFIG_FORMAT_JSON));
  ConfigEdit schema;
  schema.set_schema(R"({"properties": {"port": {"type": "string"}}})");
  EXPECT_EQ(Publish(schema).status().code(), absl::StatusCode::kFailedPrecondition);
  schema.set_schema(R"({"properties": {"port": {"type": "integer", "maximum": 100}}})");
  ASSERT_TRUE(Publish(schema).ok());
  const auto refused = Publish(Set({{"port", "8080"}}, cairn::v1::CONFIG_FORMAT_JSON));
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("port"));
  cairn::v1::PublishRequest forced =
      Publication(kShop, Set({{"port", "8080"}}, cairn::v1::CONFIG_FORMAT_JSON));
  forced.set_force(true);
  const auto published = Call(&Config::Publish, forced);
  ASSERT_TRUE(published.ok()) << published.status();
  EXPECT_TRUE(published->release().forced());
}

TEST_F(ConfigServiceTest, ARollbackThatFailsTodaysSchemaNeedsForce) {
  MustPublish(Set({{"port", "8080"}}, cairn::v1::CONFIG_FORMAT_JSON));
  ConfigEdit stricter = Set({{"port", "80"}}, cairn::v1::CONFIG_FORMAT_JSON);
  stricter.set_schema(R"({"properties": {"port": {"maximum": 100}}})");
  MustPublish(stricter);
  EXPECT_EQ(Rollback(1).status().code(), absl::StatusCode::kFailedPrecondition);
  ASSERT_TRUE(Rollback(1, /*force=*/true).ok());
  EXPECT_THAT(Effective(), ElementsAre(Pair("port", "8080")));
}

TEST_F(ConfigServiceTest, ACheckOfDocumentsDoesNotHoldUpAPut) {
  const auto published = [this](bool* answered) {
    service_->Publish(Caller::Anonymous(),
                      Publication(kShop, Set({{"a", "{}"}}, cairn::v1::CONFIG_FORMAT_JSON)),
                      [answered](const auto& response) { *answered = response.ok(); });
  };
  bool publication = false;
  bool draft = false;
  bool put = false;
  published(&publication);
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "{}"}}, cairn::v1::CONFIG_FORMAT_JSON);
  service_->EditDraft(Caller::Anonymous(), edit, [&](const auto& response) { draft = response.ok(); });
  kernel_.fake_loop().RunUntilIdle();
  EXPECT_EQ(kernel_.proposals(), 0) << "the check is still under way";
  kernel_.Propose(Caller::Anonymous(), storage::PutCommand("k", "v"), [&](storage::Result&&) { put = true; });
  EXPECT_TRUE(put);
  ASSERT_TRUE(kernel_.fake_loop().RunOffloaded());
  kernel_.fake_loop().RunUntilIdle();
  EXPECT_TRUE(publication);
  EXPECT_FALSE(draft) << "one check at a time";
  kernel_.Settle();
  EXPECT_TRUE(draft);
  EXPECT_THAT(Effective(), ElementsAre(Pair("a", "{}")));
}

TEST_F(ConfigServiceTest, ChecksThatWaitAreLimitedAndEndWithTheMember) {
  int refused = 0;
  int ended = 0;
  for (int i = 0; i < 105; ++i) {
    const std::string name = absl::StrCat(kShop, i);
    service_->Publish(Caller::Anonymous(),
                      Publication(name, Set({{"a", "{}"}}, cairn::v1::CONFIG_FORMAT_JSON)),
                      [&](const auto& response) {
                        refused += absl::IsResourceExhausted(response.status()) ? 1 : 0;
                        ended += absl::IsUnavailable(response.status()) ? 1 : 0;
                      });
  }
  EXPECT_EQ(refused, 5);
  EXPECT_EQ(ended, 0);
  service_->Stop();
  EXPECT_EQ(ended, 100);
  kernel_.Settle();
  EXPECT_EQ(kernel_.proposals(), 0);
}

// --- Deletion ---

TEST_F(ConfigServiceTest, ADeletedNamespaceReadsAsOneThatNeverWas) {
  MustPublish(Set({{"a", "1"}}));
  MustPublish(Set({{"a", "2"}}));
  const auto deleted = Delete();
  ASSERT_TRUE(deleted.ok()) << deleted.status();
  EXPECT_EQ(deleted->was(), 2u);
  EXPECT_THAT(Effective(), IsEmpty());
  EXPECT_EQ(Get()->release(), 0u);
  EXPECT_EQ(Get()->changed_revision(), deleted->header().revision());
  cairn::v1::HistoryRequest history;
  history.set_namespace_(kShop);
  EXPECT_EQ(Call(&Config::History, history).status().code(), absl::StatusCode::kNotFound);
  cairn::v1::GetReleaseRequest release;
  release.set_namespace_(kShop);
  release.set_number(1);
  EXPECT_EQ(Call(&Config::GetRelease, release).status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(Call(&Config::List, cairn::v1::ListConfigsRequest())->configs_size(), 0);
  EXPECT_EQ(service_->stats().namespaces, 0u);
  EXPECT_EQ(Delete().status().code(), absl::StatusCode::kNotFound);
  EXPECT_THAT(deleted_by_, ElementsAre("ann acme/prod/shop@2"));
  MustPublish(Set({{"b", "1"}}));
  EXPECT_EQ(Get()->release(), 3u) << "numbers go on";
  EXPECT_EQ(Call(&Config::GetRelease, release).status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(Rollback(1).status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(Call(&Config::History, history)->releases_size(), 1);
}

TEST_F(ConfigServiceTest, ADraftDoesNotBringBackTheHistoryOfADeletedNamespace) {
  MustPublish(Set({{"a", "1"}}));
  ASSERT_TRUE(Delete().ok());
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "1"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  cairn::v1::HistoryRequest history;
  history.set_namespace_(kShop);
  const auto answer = Call(&Config::History, history);
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->releases_size(), 0);
}

TEST_F(ConfigServiceTest, ADeletedNamespaceLeavesOnlyItsTombstone) {
  MustPublish(Set({{"a", "1"}}));
  const int64_t revision = Delete()->header().revision();
  const auto expect_tombstone = [&] {
    const ConfigCatalog& catalog = service_->catalog();
    EXPECT_TRUE(catalog.namespaces().empty());
    EXPECT_EQ(catalog.tombstones().size(), 1u);
    EXPECT_TRUE(catalog.IsDeleted(kShop));
    EXPECT_FALSE(catalog.IsUnknown(kShop));
    EXPECT_FALSE(catalog.IsDeleted(kBase));
    EXPECT_TRUE(catalog.IsUnknown(kBase));
    EXPECT_EQ(catalog.HeadOf(kShop).newest(), 1u);
  };
  expect_tombstone();
  Open();  // as after a restart
  expect_tombstone();
  EXPECT_EQ(Get()->changed_revision(), revision);

  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "1"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  EXPECT_EQ(Call(&Config::List, cairn::v1::ListConfigsRequest())->configs_size(), 1);
  EXPECT_TRUE(service_->catalog().IsDeleted(kShop));
  ASSERT_TRUE(Delete().ok());
  expect_tombstone();

  MustPublish(Set({{"c", "1"}}));
  EXPECT_EQ(Get()->release(), 2u);
  EXPECT_TRUE(service_->catalog().tombstones().empty());
}

TEST_F(ConfigServiceTest, TheCachesForgetOneNamespaceAndKeepTheOthers) {
  Releases releases(kernel_);
  ConfigViews views(releases);
  const auto read = [&](const std::string& name) {
    EXPECT_TRUE(Call(&Config::Publish, Publication(name, Set({{"a", std::string(20'000, 'x')}}))).ok());
    return std::pair(std::weak_ptr(views.Find(name + "@1", {{name, 1}})),
                     std::weak_ptr(releases.Record({name, 1})));
  };
  const auto [view, record] = read(kShop);
  const auto [other_view, other_record] = read("acme/prod/shop2");
  ASSERT_FALSE(view.expired() || record.expired());
  views.Forget(kShop);
  releases.Forget(kShop);
  EXPECT_TRUE(view.expired());
  EXPECT_TRUE(record.expired());
  EXPECT_FALSE(other_view.expired());
  EXPECT_FALSE(other_record.expired());
}

TEST_F(ConfigServiceTest, WatchesOfADeletedNamespaceHearOfIt) {
  MustPublish(Set({{"a", "1"}, {"b", "1"}}));
  Client client;
  Watch(client);
  const std::string before = client.version;
  const auto deleted = Delete();
  ASSERT_TRUE(deleted.ok()) << deleted.status();
  EXPECT_THAT(client.known, IsEmpty());
  EXPECT_EQ(client.release, 0u);
  EXPECT_EQ(client.revision, deleted->header().revision());
  MustPublish(Set({{"c", "1"}}));
  EXPECT_THAT(client.known, ElementsAre(Pair("c", "1")));
  EXPECT_EQ(client.release, 2u);
  EXPECT_FALSE(client.end.has_value());
  Client late;
  cairn::v1::WatchConfigRequest request;
  request.set_after_version(before);
  Watch(late, request);
  EXPECT_THAT(late.known, ElementsAre(Pair("c", "1")));
}

TEST_F(ConfigServiceTest, WhatADeletionLeftIsSweptUpWhoeverLeadsThen) {
  MustPublish(Set({{"a", "1"}}));
  MustPublish(Set({{"a", "2"}}));
  cairn::v1::EditDraftRequest edit;
  edit.set_namespace_(kShop);
  *edit.mutable_edit() = Set({{"b", "2"}});
  ASSERT_TRUE(Call(&Config::EditDraft, edit).ok());
  ASSERT_TRUE(Delete().ok());
  EXPECT_GT(kernel_.store().system_key_count(), 2u);
  Open();  // as after a restart
  Pass(absl::Seconds(3));
  EXPECT_EQ(kernel_.store().system_key_count(), 1u) << "but the tombstone";
}

TEST_F(ConfigServiceTest, ADeletionIsRefusedWithTheNamesOfTheChildren) {
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents(Set({{"b", "1"}}), {{kBase, 0}}));
  const auto refused = Delete(kBase);
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr(kShop));
  // One that has pinned a release that rests on it.
  MustPublish(WithParents(Set({{"c", "1"}}), {{kShop, 1}}), "t/e/child");
  ConfigEdit alone;
  alone.mutable_parents();
  MustPublish(alone);
  const auto pinned = Delete(kBase);
  EXPECT_EQ(pinned.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(pinned.status().message()), Not(HasSubstr("They are")));
  EXPECT_EQ(Effective({}, "t/e/child").at("a"), "1 from acme/prod/base");
  ASSERT_TRUE(Delete("t/e/child").ok());
  ASSERT_TRUE(Delete().ok());
  EXPECT_TRUE(Delete(kBase).ok());
}

TEST_F(ConfigServiceTest, ADeletionDuringARolloutNeedsToAbortIt) {
  MustPublish(Set({{"a", "1"}}));
  StartRollout(Set({{"a", "2"}}), ByLabel({"yes"}));
  Client client;
  Watch(client, Identity("one", "yes"));
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "2")));
  EXPECT_EQ(Delete().status().code(), absl::StatusCode::kFailedPrecondition);
  cairn::v1::DeleteConfigRequest request;
  request.set_namespace_(kShop);
  request.set_base(2);
  request.set_abort_rollout(true);
  request.set_despite_clients(true);
  EXPECT_EQ(Call(&Config::Delete, request).status().code(), absl::StatusCode::kAborted) << "1 is current";
  request.set_base(1);
  ASSERT_TRUE(Call(&Config::Delete, request).ok());
  EXPECT_THAT(client.known, IsEmpty());
  EXPECT_EQ(service_->stats().rollouts, 0u);
}

// --- The disk ---

// Nothing that is read once stays in memory.
class ConfigOnDiskTest : public ConfigServiceTest {
 protected:
  ConfigOnDiskTest() : ConfigServiceTest({.hot_value_bytes = 0}) {}

  template <typename Response, typename Request>
  absl::StatusCode CodeOf(void (Config::*method)(const Caller&, Request, Config::Done<Response>)) {
    Request request;
    request.set_namespace_(kShop);
    return Call(method, request).status().code();
  }
};

TEST_F(ConfigOnDiskTest, TheHistoryIsReadOffTheLoop) {
  for (const char* value : {"1", "2", "3", "4"}) MustPublish(Set({{"a", value}}));
  kernel_.harness().set_cold(true);
  const int blocking_reads = kernel_.harness().disk().blocking_reads;
  cairn::v1::HistoryRequest request;
  request.set_namespace_(kShop);
  request.set_limit(3);
  const auto history = Call(&Config::History, request);
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(kernel_.harness().disk().blocking_reads, blocking_reads);
  ASSERT_EQ(history->releases_size(), 3);
  EXPECT_TRUE(history->more());
  EXPECT_EQ(history->releases(0).number(), 4u);
  EXPECT_EQ(history->releases(2).author(), "ann");
}

// Somebody who changes one item of a large release again and again leaves a long record each time.
TEST_F(ConfigServiceTest, RecordsOfManyPartsAreNotKeptForLong) {
  Known large;
  for (int i = 100; i < 225; ++i) large[std::to_string(i) + std::string(250, 'k')] = std::string(60'000, 'v');
  MustPublish(Set(large));
  Releases releases(kernel_);
  const std::weak_ptr<const internal::ConfigReleaseRecord> first = releases.Record({kShop, 1});
  ASSERT_FALSE(first.expired());
  const std::string& changed = large.begin()->first;
  for (uint64_t number = 2; number <= 400 && !first.expired(); ++number) {
    MustPublish(Set({{changed, std::to_string(number)}}));
    ASSERT_NE(releases.Record({kShop, number}), nullptr);
  }
  EXPECT_TRUE(first.expired());
}

TEST_F(ConfigOnDiskTest, WhatCannotBeReadIsNoAbsentSchemaAndNoAbsentRelease) {
  ConfigEdit edit = Set({{"a", "1"}});
  edit.set_schema(R"({"type": "object", "required": ["a"]})");
  MustPublish(edit);
  const std::string release = storage::ConfigReleaseKey(kShop, 1);
  internal::ConfigReleaseRecord record;
  ASSERT_TRUE(record.ParseFromString(*kernel_.store().FindSystem(release).value()->bytes));
  kernel_.harness().RotRecord(storage::ConfigPartKey(kShop, record.schema_part()));
  EXPECT_EQ(Publish(Set({{"b", "1"}})).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf(&Config::Describe), absl::StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf(&Config::GetRelease), absl::StatusCode::kDataLoss);
  kernel_.harness().RotRecord(release);
  EXPECT_EQ(CodeOf(&Config::GetRelease), absl::StatusCode::kDataLoss);
  EXPECT_EQ(CodeOf(&Config::History), absl::StatusCode::kDataLoss);
}

TEST_F(ConfigServiceTest, FieldsThatNobodyKnowsAreNotKept) {
  cairn::v1::ConfigEdit edit = Set({{"a", "1"}});
  cairn::v1::ConfigItem* item = edit.mutable_set(0);
  item->GetReflection()->MutableUnknownFields(item)->AddLengthDelimited(1000, std::string(100'000, 'x'));
  MustPublish(edit);
  cairn::v1::GetReleaseRequest request;
  request.set_namespace_(kShop);
  const auto release = Call(&Config::GetRelease, request);
  ASSERT_TRUE(release.ok()) << release.status();
  EXPECT_LT(release->ByteSizeLong(), 1'000u);
}

}  // namespace
}  // namespace cairn::server
