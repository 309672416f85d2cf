#include "common/crypto/password.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn {
namespace {

TEST(PasswordTest, AHashMatchesOnlyItsPassword) {
  const std::string hash = HashPassword(Secret("pass\xe4word"), kMinBcryptCost);
  EXPECT_TRUE(IsBcryptHash(hash));
  EXPECT_TRUE(PasswordMatches(Secret("pass\xe4word"), hash));
  EXPECT_TRUE(PasswordMatches(Secret("pass\xe4word"), "$2a$" + hash.substr(4)));
  EXPECT_FALSE(PasswordMatches(Secret("password"), hash));
  EXPECT_NE(HashPassword(Secret("pass\xe4word"), kMinBcryptCost), hash);
}

TEST(PasswordTest, APasswordThatBcryptWouldCutNeverMatches) {
  const std::string longest(kMaxPasswordBytes, 'x');
  EXPECT_FALSE(PasswordMatches(Secret(longest + "y"), HashPassword(Secret(longest), kMinBcryptCost)));
  EXPECT_FALSE(PasswordMatches(Secret(std::string("a\0b", 3)), HashPassword(Secret("a"), kMinBcryptCost)));
  EXPECT_FALSE(PasswordMatches(Secret(), ""));
}

}  // namespace
}  // namespace cairn
