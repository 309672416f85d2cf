#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/access/network.h"
#include "server/services/access/failed_logins.h"
#include "server/services/audit/audit_file.h"
#include "tests/unit/storage/auth/auth_fixture.h"

namespace cairn::server {
namespace {

class AccessLimitsTest : public storage::AuthFixture {
 protected:
  // A sanitizer needs more address space than any cap allows.
  static void SetUpTestSuite() {
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    constexpr rlimit kCap{128 << 20, 128 << 20};
    ASSERT_EQ(setrlimit(RLIMIT_DATA, &kCap), 0);
#endif
  }

  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::string NewFolder() {
    std::string pattern = testing::TempDir() + "cairn-audit-XXXXXX";
    EXPECT_NE(mkdtemp(pattern.data()), nullptr);
    return folder_ = pattern;
  }

 private:
  std::string folder_;
};

TEST_F(AccessLimitsTest, TheClusterHasAtMost100000SessionTokens) {
  internal::AuthCommand login;
  login.mutable_add_token()->set_user("ann");
  login.mutable_add_token()->set_credentials(table_.FindUser("ann")->record().credentials());
  const auto log_in = [&](size_t number) {
    login.mutable_add_token()->set_digest(absl::StrCat(absl::Dec(number, absl::kZeroPad20), "123456789012"));
    return storage::ApplyAuthCommand(login, this);
  };
  for (size_t number = 0; number < 100'000; ++number) ASSERT_EQ(log_in(number), ClientError::kOk);
  EXPECT_EQ(log_in(100'000), ClientError::kTooManyRequests);
  EXPECT_EQ(Change("add_fixed_token {user: 'ann' digest: 'fixed'}"), ClientError::kOk);
  storage::OnTokenLeaseExpired(-1, this);
  EXPECT_EQ(log_in(100'000), ClientError::kOk);
}

TEST_F(AccessLimitsTest, AUserInANetworkMayFailTenTimesAtOnceAndThenOnceASecond) {
  FailedLogins failures;
  const absl::Duration start = absl::Hours(1);
  for (int count = 0; count < 10; ++count) {
    ASSERT_FALSE(failures.IsBlocked("a", "ann", start));
    failures.AddFailure("a", "ann", failures.AddGuess("a", "ann", "old", start), start);
  }
  EXPECT_TRUE(failures.IsBlocked("a", "ann", start + absl::Milliseconds(999)));
  EXPECT_FALSE(failures.IsBlocked("a", "bob", start));
  EXPECT_FALSE(failures.IsBlocked("b", "ann", start));
  EXPECT_FALSE(failures.IsBlocked("a", "ann", start + absl::Seconds(1)));
  failures.AddFailure("a", "ann", false, start + absl::Seconds(1));
  EXPECT_TRUE(failures.IsBlocked("a", "ann", start + absl::Seconds(1)));
}

TEST_F(AccessLimitsTest, ANetworkMayFailAHundredTimesAtOnceAndThenTenTimesASecond) {
  FailedLogins failures;
  const absl::Duration start = absl::Hours(1);
  for (int count = 0; count < 100; ++count) {
    ASSERT_FALSE(failures.IsBlocked("a", "root", start));
    failures.AddFailure("a", std::to_string(count), false, start);
  }
  EXPECT_TRUE(failures.IsBlocked("a", "root", start + absl::Milliseconds(99)));
  EXPECT_FALSE(failures.IsBlocked("a", "root", start + absl::Milliseconds(100)));
  EXPECT_FALSE(failures.IsBlocked("b", "root", start));
}

TEST_F(AccessLimitsTest, DifferentPasswordsCountBeforeTheyAreCheckedAndEqualOnesCountOnce) {
  FailedLogins failures;
  const absl::Duration now = absl::Hours(1);
  for (int count = 0; count < 100; ++count) EXPECT_EQ(failures.AddGuess("a", "ann", "same", now), count == 0);
  for (int count = 0; count < 9; ++count) {
    ASSERT_FALSE(failures.IsBlocked("a", "ann", now));
    failures.AddGuess("a", "ann", std::to_string(count), now);
  }
  EXPECT_TRUE(failures.IsBlocked("a", "ann", now));
  failures.RemoveGuess("a", "ann");
  EXPECT_FALSE(failures.IsBlocked("a", "ann", now));
}

TEST_F(AccessLimitsTest, AMillionNetworksDoNotFreeABlockedUser) {
  FailedLogins failures;
  const absl::Duration now = absl::Hours(1);
  for (int count = 0; count < 10; ++count) failures.AddFailure("blocked", "ann", false, now);
  for (int network = 0; network < 1'000'000; ++network)
    failures.AddFailure(std::to_string(network), "ann", false, now);
  EXPECT_LE(failures.counters(), 2 * FailedLogins::kMaxCounters);
  EXPECT_TRUE(failures.IsBlocked("blocked", "ann", now));
}

TEST_F(AccessLimitsTest, AnIpv6NetworkHas64Bits) {
  EXPECT_EQ(NetworkOf("2001:db8:0:1::1"), NetworkOf("2001:db8:0:1:ffff::2"));
  EXPECT_NE(NetworkOf("2001:db8:0:1::1"), NetworkOf("2001:db8:0:2::1"));
  EXPECT_EQ(NetworkOf("::ffff:192.0.2.1"), NetworkOf("192.0.2.1"));
  EXPECT_NE(NetworkOf("::ffff:192.0.2.1"), NetworkOf("::ffff:192.0.2.2"));
}

TEST_F(AccessLimitsTest, TheAuditFileKeepsTheNewestLinesInTenPrivateFiles) {
  const std::string folder = NewFolder();
  const std::string path = folder + "/audit";
  {
    const auto file = AuditFile::Open({.path = path, .max_bytes = 52});
    ASSERT_TRUE(file.ok()) << file.status();
    for (int line = 1000; line < 1200; ++line) (*file)->Append(std::to_string(line));
  }
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder), {}), 10);
  int expected = 1100;
  for (int age = 9; age >= 0; --age) {
    const std::string name = age == 0 ? path : absl::StrCat(path, ".", age);
    EXPECT_EQ(std::filesystem::status(name).permissions(), std::filesystem::perms(0600));
    std::ifstream lines(name);
    for (std::string line; std::getline(lines, line);) EXPECT_EQ(line, std::to_string(expected++));
  }
  EXPECT_EQ(expected, 1200);
}

TEST_F(AccessLimitsTest, TheAuditFileDropsWhatCannotWait) {
  const auto file = AuditFile::Open({.path = NewFolder() + "/audit", .max_waiting_bytes = 100});
  ASSERT_TRUE(file.ok()) << file.status();
  (*file)->Append(std::string(100, 'x'));
  EXPECT_EQ((*file)->dropped(), 1U);
}

}  // namespace

}  // namespace cairn::server
