#include "storage/auth/authorize.h"

#include <map>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/auth/auth_fixture.h"

namespace cairn::storage {
namespace {

using AuthorizeTest = AuthFixture;

TEST_F(AuthorizeTest, EveryCommandHasNeeds) {
  const auto* requests = internal::Command::descriptor()->FindOneofByName("request");
  for (int i = 0; i < requests->field_count(); ++i) {
    const internal::Command command = CommandFromText(std::string(requests->field(i)->name()) + " {}");
    EXPECT_EQ(Authorize(table_, *this, {}, command).error, ClientError::kUserEmpty)
        << requests->field(i)->name();
    EXPECT_EQ(Authorize(table_, *this, {.member = true}, command).error, ClientError::kOk);
  }
}

TEST_F(AuthorizeTest, EveryAuthCommandNeedsMoreThanTheGrantEverything) {
  ASSERT_EQ(Change("add_role: 'anonymous'"), ClientError::kOk);
  ASSERT_EQ(Change("set_everything: true"), ClientError::kOk);
  const auto* changes = internal::AuthCommand::descriptor();
  for (int i = 0; i < changes->field_count(); ++i) {
    const auto* field = changes->field(i);
    const char* value = field->message_type() != nullptr    ? " {}"
                        : field->type() == field->TYPE_BOOL ? ": true"
                                                            : ": 'x'";
    const std::string command = "auth {" + field->name() + value + "}";
    EXPECT_EQ(Ask({}, command).error, ClientError::kUserEmpty) << command;
    EXPECT_EQ(Ask(ann_, command).error, ClientError::kPermissionDenied) << command;
    const bool is_members_own =
        field->name() == "add_token" || field->name() == "reset_root" || field->name() == "set_issuer_keys";
    EXPECT_EQ(Ask({.user = "root"}, command).error == ClientError::kOk, !is_members_own) << command;
  }
}

TEST_F(AuthorizeTest, AnOperationNeedsTheSameRightsInEveryBranch) {
  const std::map<std::string, bool> operations = {
      {"request_put {key: 'a1' prev_kv: true lease: 1}", true},
      {"request_put {key: 'w'}", true},
      {"request_put {key: 'w' prev_kv: true}", false},
      {"request_put {key: 'a1' lease: 2}", false},
      {"request_put {key: 'b'}", false},
      {"request_range {key: 'a' range_end: 'b'}", true},
      {"request_range {key: 'a' range_end: '\\0'}", false},
      {"request_range {key: 'w'}", false},
      {"request_delete_range {key: 'w'}", true},
      {"request_delete_range {key: 'w' prev_kv: true}", false},
      {"request_txn {compare {key: 'w'}}", false},
  };
  for (const auto& [operation, allowed] : operations) {
    std::string nested = operation;
    for (const char* branch : {"success", "failure", "success", "failure"}) {
      const std::string txn = std::string("txn {") + branch + " {" + nested + "}}";
      EXPECT_EQ(Ask(ann_, txn).error, allowed ? ClientError::kOk : ClientError::kPermissionDenied) << txn;
      nested = "request_" + txn;
    }
  }
}

TEST_F(AuthorizeTest, TheVerdictSaysWhenOnlyRoleAnonymousAllowsACall) {
  ASSERT_EQ(Change("add_role: 'anonymous'"), ClientError::kOk);
  ASSERT_EQ(
      Change("grant_permission {role: 'anonymous' permission {permType: WRITE key: 'b' range_end: 'c'}}"),
      ClientError::kOk);
  EXPECT_FALSE(Ask(ann_, "put {key: 'a'}").by_anonymous);
  const Verdict merged = Ask(ann_, "delete_range {key: 'a' range_end: 'c'}");
  EXPECT_EQ(merged.error, ClientError::kOk);
  EXPECT_TRUE(merged.by_anonymous);
  EXPECT_EQ(Ask({}, "put {key: 'b'}").error, ClientError::kOk);
  EXPECT_EQ(Ask({}, "put {key: 'a'}").error, ClientError::kUserEmpty);
}

TEST_F(AuthorizeTest, ANewPasswordEndsTheTokensAndTheLoginsOfItsUser) {
  const Actor before{.user = "ann", .credentials = table_.FindUser("ann")->record().credentials()};
  ASSERT_EQ(
      Change("add_token {digest: 'd' user: 'ann' credentials: " + std::to_string(before.credentials) + "}"),
      ClientError::kOk);
  ASSERT_EQ(Change("add_role: 'other'"), ClientError::kOk);
  EXPECT_EQ(Ask(before, "put {key: 'a'}").error, ClientError::kOk);
  ASSERT_EQ(Change("change_password {user: 'ann' hash: 'new'}"), ClientError::kOk);
  EXPECT_EQ(Ask(before, "put {key: 'a'}").error, ClientError::kAuthOldRevision);
  EXPECT_EQ(table_.FindToken("d"), nullptr);
  EXPECT_THAT(ended_, testing::ElementsAre(-1));
}

}  // namespace
}  // namespace cairn::storage
