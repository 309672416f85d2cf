#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/zookeeper/requests.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/auth/auth_fixture.h"

namespace cairn::storage {
namespace {

class GrantsTest : public AuthFixture {
 protected:
  ClientError Give(const std::string& grant, const std::string& role = "team") {
    return Change(absl::StrCat("add_grant {role: '", role, "' grant {", grant, "}}"));
  }
  bool AnnMay(const Need& need) { return Authorize(table_, *this, ann_, need).error == ClientError::kOk; }
  bool AnnMay(const std::string& command) { return Ask(ann_, command).error == ClientError::kOk; }
  bool AnnMayRead(const char* name_space, const char* service) {
    return AnnMay(Need::Service(internal::SERVICE_READ, name_space, service));
  }
};

TEST_F(GrantsTest, NoLetterOfAServiceNameIsSpecial) {
  ASSERT_EQ(Give("right: SERVICE_READ namespace: 'shop' name: 'web*'"), ClientError::kOk);
  ASSERT_EQ(Give("right: SERVICE_WRITE namespace: 'a' name: 'b/c' prefix: true"), ClientError::kOk);
  EXPECT_TRUE(AnnMayRead("shop", "web*"));
  EXPECT_FALSE(AnnMayRead("shop", "web1"));
  EXPECT_FALSE(AnnMayRead("shop", "web*1"));
  EXPECT_FALSE(AnnMay(Need::Service(internal::SERVICE_WRITE, "shop", "web*")));
  EXPECT_TRUE(AnnMayRead("a", "b/c"));
  EXPECT_TRUE(AnnMayRead("a", "b/cd"));
  EXPECT_FALSE(AnnMayRead("a/b", "c"));
  EXPECT_FALSE(AnnMayRead("a", "b/"));
}

TEST_F(GrantsTest, APrefixCoversANamespaceOrAllServices) {
  ASSERT_EQ(Give("right: SERVICE_READ namespace: 'shop' prefix: true"), ClientError::kOk);
  EXPECT_TRUE(AnnMayRead("shop", "web"));
  EXPECT_FALSE(AnnMayRead("shop2", "web"));
  ASSERT_EQ(Give("right: SERVICE_READ prefix: true"), ClientError::kOk);
  EXPECT_TRUE(AnnMayRead("shop2", "web"));
  EXPECT_FALSE(AnnMay(Need::Config(internal::CONFIG_READ, "shop/a/b")));
}

TEST_F(GrantsTest, AConfigPrefixEndsAtASlashAndEachActionIncludesOnlyRead) {
  ASSERT_EQ(Give("right: CONFIG_APPROVE namespace: 'acme/prod' prefix: true"), ClientError::kOk);
  EXPECT_TRUE(AnnMay(Need::Config(internal::CONFIG_APPROVE, "acme/prod/shop")));
  EXPECT_TRUE(AnnMay(Need::Config(internal::CONFIG_READ, "acme/prod/shop")));
  EXPECT_FALSE(AnnMay(Need::Config(internal::CONFIG_PUBLISH, "acme/prod/shop")));
  EXPECT_FALSE(AnnMay(Need::Config(internal::CONFIG_READ, "acme/production/shop")));
}

TEST_F(GrantsTest, RevealGivesNoOtherRightAndNoOtherRightGivesReveal) {
  for (const char* right : {"READ", "DRAFT", "PUBLISH", "ROLLOUT", "APPROVE"})
    ASSERT_EQ(Give(absl::StrCat("right: CONFIG_", right, " namespace: 'other' prefix: true")),
              ClientError::kOk);
  EXPECT_FALSE(AnnMay(Need::Config(internal::CONFIG_REVEAL, "other/prod/shop")));

  internal::GrantRecord reveal;
  reveal.set_right(internal::CONFIG_REVEAL);
  reveal.set_namespace_("acme/prod/shop");
  GrantSet grants;
  grants.Add(reveal);
  EXPECT_TRUE(grants.Allows(internal::CONFIG_REVEAL, "acme/prod/shop", ""));
  EXPECT_FALSE(grants.Allows(internal::CONFIG_REVEAL, "acme/prod/cart", ""));
  for (int right = internal::Right_MIN; right <= internal::Right_MAX; ++right)
    EXPECT_EQ(grants.HasAny(static_cast<internal::Right>(right)), right == internal::CONFIG_REVEAL) << right;
}

TEST_F(GrantsTest, AContinuousBackupNeedsRootBelowTheLevelOfSecrets) {
  const std::string end = "backup {end: 1}";
  EXPECT_EQ(Ask(ann_, end).error, ClientError::kPermissionDenied);
  ASSERT_EQ(Give("right: CLUSTER_BACKUP"), ClientError::kOk);
  EXPECT_EQ(Ask(ann_, end).error, ClientError::kOk);
  knows_secrets_ = false;
  EXPECT_EQ(Ask(ann_, end).error, ClientError::kPermissionDenied);
  EXPECT_EQ(Ask({.user = "root"}, end).error, ClientError::kOk);
}

TEST_F(GrantsTest, AGrantWhoseFieldsDoNotFitIsRefused) {
  for (const char* grant :
       {"", "right: 14", "right: CONFIG_REVEAL", "right: SERVICE_READ", "right: SERVICE_READ name: 'web'",
        "right: SERVICE_READ namespace: 'a'", "right: SERVICE_READ name: 'web' prefix: true",
        R"(right: SERVICE_READ namespace: 'a\0b' prefix: true)", "right: CONFIG_READ namespace: 'a/b'",
        "right: CONFIG_READ namespace: 'a/' prefix: true", "right: CONFIG_READ namespace: 'a/b/c' name: 'd'",
        "right: CLUSTER_READ prefix: true"}) {
    EXPECT_EQ(Give(grant), ClientError::kGrantInvalid) << grant;
  }
}

TEST_F(GrantsTest, AZooKeeperGrantCoversItsNodeAndTheNodesBelow) {
  const auto may_read = [this](const char* path) {
    return AnnMay(Need::ZooKeeper(internal::ZOOKEEPER_READ, path));
  };
  ASSERT_EQ(Give("right: ZOOKEEPER_WRITE namespace: '/app' prefix: true"), ClientError::kOk);
  for (const char* path : {"/app", "/app/a", "/app/a/b"}) EXPECT_TRUE(may_read(path)) << path;
  for (const char* path : {"", "/", "/ap", "/apple", "/other/app"}) EXPECT_FALSE(may_read(path)) << path;

  ASSERT_EQ(Give("right: ZOOKEEPER_READ namespace: '/' prefix: true"), ClientError::kOk);
  for (const char* path : {"/", "/apple"}) {
    EXPECT_TRUE(may_read(path)) << path;
    EXPECT_FALSE(AnnMay(Need::ZooKeeper(internal::ZOOKEEPER_WRITE, path))) << path;
  }
  EXPECT_FALSE(AnnMay(Need::Cluster(internal::CLUSTER_READ)));
  EXPECT_FALSE(AnnMay(Need::Config(internal::CONFIG_READ, "/app")));
}

TEST_F(GrantsTest, AZooKeeperGrantNeedsAValidPathAndNoName) {
  for (const char* fields :
       {"prefix: true", "namespace: '/a'", "namespace: 'a' prefix: true", "namespace: '/a/' prefix: true",
        "namespace: '/a/../b' prefix: true", "namespace: '/a' name: 'b' prefix: true"}) {
    EXPECT_EQ(Give(absl::StrCat("right: ZOOKEEPER_READ ", fields)), ClientError::kGrantInvalid) << fields;
  }
}

TEST_F(GrantsTest, AZooKeeperCommandNeedsAGrantForEachWrite) {
  using zookeeper::Op;
  const auto may_send = [this](const std::vector<zookeeper::Request>& requests) {
    std::string frames;
    for (const zookeeper::Request& request : requests) zookeeper::AppendRequest(request, &frames);
    return AnnMay(absl::StrCat("zookeeper {requests {frames: '", absl::CEscape(frames), "'}}"));
  };
  const auto may_multi = [&](const std::vector<zookeeper::Operation>& parts) {
    return may_send({{.operation = {Op::kMulti}, .parts = parts}});
  };
  const auto may_create_sequential = [&](const char* path) {
    return may_send(
        {{.operation = {
              .op = Op::kCreate, .path = path, .mode = zookeeper::CreateMode::kPersistentSequential}}});
  };
  EXPECT_FALSE(may_multi({}));
  ASSERT_EQ(Give("right: ZOOKEEPER_WRITE namespace: '/app' prefix: true"), ClientError::kOk);
  ASSERT_EQ(Give("right: ZOOKEEPER_READ namespace: '/seen' prefix: true"), ClientError::kOk);
  for (const Op op : {Op::kCreate, Op::kCreate2, Op::kCreateContainer, Op::kCreateTtl, Op::kDelete,
                      Op::kSetData, Op::kSetAcl}) {
    const zookeeper::Request own{.operation = {op, "/app"}};
    EXPECT_TRUE(may_send({own})) << static_cast<int>(op);
    EXPECT_FALSE(may_send({own, {.operation = {op, "/seen"}}})) << static_cast<int>(op);
  }
  EXPECT_TRUE(may_multi({{Op::kCheck, "/seen"}, {Op::kDelete, "/app/a"}}));
  EXPECT_FALSE(may_multi({{Op::kCheck, "/apple"}, {Op::kDelete, "/app/a"}}));
  EXPECT_TRUE(may_create_sequential("/app/"));
  EXPECT_FALSE(may_create_sequential("/app"));
}

TEST_F(GrantsTest, NoZooKeeperGrantGivesTheRightsOfRootOrOfAMember) {
  ASSERT_EQ(Give("right: ZOOKEEPER_WRITE namespace: '/' prefix: true"), ClientError::kOk);
  for (const char* change :
       {"requests {passes_acls: true}", "import {}", "open {}", "attach {}", "close {}", "sweep {}"}) {
    EXPECT_FALSE(AnnMay(absl::StrCat("zookeeper {", change, "}"))) << change;
  }
}

TEST_F(GrantsTest, RepeatingAChangeOfAGrantChangesNothing) {
  const std::string removal = "remove_grant {role: 'team' grant {right: CLUSTER_OPERATE}}";
  const uint64_t before = table_.revision();
  for (int round = 0; round < 2; ++round) ASSERT_EQ(Give("right: CLUSTER_OPERATE"), ClientError::kOk);
  EXPECT_TRUE(AnnMay("compact {}"));
  for (int round = 0; round < 2; ++round) ASSERT_EQ(Change(removal), ClientError::kOk);
  EXPECT_FALSE(AnnMay("compact {}"));
  EXPECT_EQ(table_.revision(), before + 2);
}

TEST_F(GrantsTest, APublicationNeedsARightForEachOfItsOptions) {
  const auto publish = [this](const char* options) {
    return AnnMay(absl::StrCat("config {namespace: 'a/b/c' publish {", options, "}}"));
  };
  EXPECT_FALSE(publish(""));
  ASSERT_EQ(Give("right: CONFIG_PUBLISH namespace: 'a/b/c'"), ClientError::kOk);
  EXPECT_TRUE(publish(""));
  for (const char* option : {"steps: 1", "abort_rollout: true", "forced: true"})
    EXPECT_FALSE(publish(option)) << option;
  ASSERT_EQ(Give("right: CONFIG_ROLLOUT namespace: 'a/b/c'"), ClientError::kOk);
  EXPECT_TRUE(publish("steps: 1 abort_rollout: true"));
  EXPECT_FALSE(publish("forced: true"));
}

TEST_F(GrantsTest, ConsulAndV2CommandsNeedTheirKeysFromTheLevelOn) {
  ASSERT_EQ(
      Change("grant_permission {role: 'team' permission {permType: READWRITE key: '/d' range_end: '/d0'}}"),
      ClientError::kOk);
  ASSERT_EQ(Change("grant_permission {role: 'team' permission {permType: READWRITE key: '/one'}}"),
            ClientError::kOk);
  const std::vector<std::string> allowed = {"consul {txn {ops {verb: CONSUL_VERB_LOCK key: 'w'}}}",
                                            "consul {txn {ops {verb: CONSUL_VERB_DELETE_TREE key: 'a'}}}",
                                            "consul {create_session {}}",
                                            "consul {end_session {id: 'hers'}}",
                                            "v2 {path: '/d'}",
                                            "v2 {path: '/d/e'}"};
  for (const std::string& command : allowed) EXPECT_TRUE(AnnMay(command)) << command;
  for (const char* command :
       {"consul {txn {ops {verb: CONSUL_VERB_SET key: 'w'} ops {verb: CONSUL_VERB_GET key: 'w'}}}",
        "consul {txn {ops {verb: CONSUL_VERB_DELETE_TREE key: 'w'}}}",
        "consul {txn {ops {verb: CONSUL_VERB_GET_TREE}}}", "consul {end_session {id: 'his'}}",
        "v2 {path: '/'}", "v2 {path: '/one'}"}) {
    EXPECT_FALSE(AnnMay(command)) << command;
  }
  knows_grants_ = false;
  for (const std::string& command : allowed) EXPECT_FALSE(AnnMay(command)) << command;
  EXPECT_EQ(Give("right: CLUSTER_READ"), ClientError::kLevelTooLow);
  EXPECT_EQ(Change("add_fixed_token {user: 'ann' digest: 'd'}"), ClientError::kLevelTooLow);
}

TEST_F(GrantsTest, OnlyASessionWithACreatorIsProtectedFromLocksAndRenewals) {
  const auto uses = [this](const char* session) {
    using enum Need::Kind;
    return std::vector{AnnMay(Need{kLockWithSession, session}), AnnMay(Need{kRenewSession, session}),
                       AnnMay(Need{kEndSession, session})};
  };
  const std::vector all = {true, true, true};
  EXPECT_EQ(uses("his"), (std::vector{true, true, false}));
  EXPECT_EQ(uses("empty"), all);
  creator_ = "ann";
  EXPECT_EQ(uses("his"), all);
  creator_ = "root";
  EXPECT_EQ(uses("hers"), all);
  EXPECT_EQ(uses("his"), (std::vector{false, false, false}));
  EXPECT_EQ(uses("empty"), (std::vector{false, true, false}));
  creator_ = "a deleted user";
  EXPECT_EQ(uses("empty"), all);
}

TEST_F(GrantsTest, AFixedTokenOutlivesThePasswordAndEndsWithItsLeaseItsRemovalOrItsUser) {
  for (const char* token : {"digest: 'leased' ttl_s: 5", "digest: 'removed'", "digest: 'kept'"}) {
    ASSERT_EQ(Change(absl::StrCat("add_fixed_token {user: 'ann' ", token, "}")), ClientError::kOk);
  }
  const auto put_with = [this](const char* token) {
    return Ask({.user = "ann", .fixed_token = token}, "put {key: 'a'}").error;
  };
  for (const char* change :
       {"change_password {user: 'ann' hash: 'new'}", "set_enabled: false", "set_enabled: true"}) {
    ASSERT_EQ(Change(change), ClientError::kOk);
  }
  EXPECT_EQ(put_with("leased"), ClientError::kOk);
  EXPECT_TRUE(OnTokenLeaseExpired(last_lease_, this));
  EXPECT_EQ(put_with("leased"), ClientError::kInvalidAuthToken);
  EXPECT_EQ(Change("remove_fixed_token {user: 'root' digest: 'rem'}"), ClientError::kTokenNotFound);
  EXPECT_EQ(Change("remove_fixed_token {user: 'ann' digest: 'rem'}"), ClientError::kOk);
  EXPECT_EQ(put_with("removed"), ClientError::kInvalidAuthToken);
  EXPECT_EQ(put_with("kept"), ClientError::kOk);
  ASSERT_EQ(Change("delete_user: 'ann'"), ClientError::kOk);
  EXPECT_TRUE(table_.tokens().empty());
}

TEST(GrantSetTest, ASetIncludesAnotherOnlyIfItAllowsAllThatTheOtherDoes) {
  const auto set_of = [](const char* grant) {
    GrantSet set;
    set.Add(FromText<internal::GrantRecord>(grant));
    return set;
  };
  const GrantSet one = set_of("right: SERVICE_WRITE namespace: 'a' name: 'web'");
  const GrantSet many = set_of("right: SERVICE_READ namespace: 'a' name: 'web' prefix: true");
  EXPECT_TRUE(many.Includes(one, internal::SERVICE_READ));
  EXPECT_FALSE(many.Includes(one, internal::SERVICE_WRITE));
  EXPECT_FALSE(one.Includes(many, internal::SERVICE_READ));
  EXPECT_NE(one.id(), many.id());
}

TEST(GrantSetTest, OnlyAncestorsLeadToAZooKeeperGrant) {
  GrantSet set;
  set.Add(FromText<internal::GrantRecord>("right: ZOOKEEPER_WRITE namespace: '/apps/shop/a' prefix: true"));
  set.Add(FromText<internal::GrantRecord>("right: CONFIG_READ prefix: true"));
  for (const char* path : {"/", "/apps", "/apps/shop"})
    EXPECT_TRUE(set.HasAnyBelow(internal::ZOOKEEPER_READ, path)) << path;
  for (const char* path : {"/app", "/apps/bank", "/shop"})
    EXPECT_FALSE(set.HasAnyBelow(internal::ZOOKEEPER_READ, path)) << path;
}

}  // namespace

}  // namespace cairn::storage
