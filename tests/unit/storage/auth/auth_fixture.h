// A table of users and roles without a store.
#ifndef CAIRN_TESTS_UNIT_STORAGE_AUTH_AUTH_FIXTURE_H_
#define CAIRN_TESTS_UNIT_STORAGE_AUTH_AUTH_FIXTURE_H_

#include <string>
#include <vector>

#include "common/check.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "storage/auth/auth_rules.h"
#include "storage/auth/authorize.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::storage {

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  CAIRN_CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// User `ann` may read and write "a" up to "b", and only write "w". Lease 1 holds her key, and lease 2
// another's. Session "hers" and every other session do the same.
class AuthFixture : public testing::Test, public AuthTxn, public StoreFacts {
 protected:
  AuthFixture() {
    for (const char* change :
         {"add_user {user: 'root'}", "grant_role {user: 'root' role: 'root'}", "add_user {user: 'ann'}",
          "add_role: 'team'", "grant_role {user: 'ann' role: 'team'}",
          "grant_permission {role: 'team' permission {permType: READWRITE key: 'a' range_end: 'b'}}",
          "grant_permission {role: 'team' permission {permType: WRITE key: 'w'}}", "set_enabled: true"}) {
      EXPECT_EQ(Change(change), ClientError::kOk) << change;
    }
  }

  ClientError Change(const std::string& text) {
    return ApplyAuthCommand(FromText<internal::AuthCommand>(text), this);
  }
  Verdict Ask(const Actor& actor, const std::string& text) {
    return Authorize(table_, *this, actor, CommandFromText(text));
  }

  bool knows_limits() const override { return true; }
  const AuthTable& table() const override { return table_; }
  void PutRow(const std::string& key, const std::string& value) override {
    EXPECT_TRUE(table_.SetRow(key, value));
  }
  void DeleteRow(const std::string& key) override { table_.EraseRow(key); }
  int64_t GrantLease(int64_t /*ttl_s*/) override { return --last_lease_; }
  void EndLease(int64_t id) override { ended_.push_back(id); }
  bool AllKeysOfLease(int64_t lease, absl::FunctionRef<bool(std::string_view)> test) const override {
    return lease == 0 || test(lease == 1 ? "a1" : "z");
  }
  bool AllKeysOfSession(std::string_view session,
                        absl::FunctionRef<bool(std::string_view)> test) const override {
    return session == "empty" || test(session == "hers" ? "a1" : "z");
  }
  std::string_view CreatorOfSession(std::string_view /*session*/) const override { return creator_; }
  bool knows_grants() const override { return knows_grants_; }
  bool knows_secrets() const override { return knows_secrets_; }

  bool knows_grants_ = true;
  bool knows_secrets_ = true;
  std::string creator_;  // of all sessions
  const Actor ann_{.user = "ann"};
  AuthTable table_;
  int64_t last_lease_ = 0;
  std::vector<int64_t> ended_;
};

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_AUTH_AUTH_FIXTURE_H_
