#include "client/gossip/seal.h"

#include <string>
#include <vector>

#include "client/gossip/limits.h"
#include "common/balance/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/gossip/seed.h"

namespace cairn::gossip {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Verdict = Seal::Verdict;

Key NewKey() { return ParseKeys(GenerateKey())->front(); }

class SealTest : public ::testing::Test {
 protected:
  Verdict Open(const std::string& datagram) { return receiver_.Open(datagram, &opened_); }

  const Key key_ = NewKey();
  Seal sender_{"a", {key_}};
  Seal receiver_{"b", {key_}};
  std::string opened_;
};

TEST_F(SealTest, HidesTheMessageAndOpensIt) {
  const std::string datagram = sender_.Close("a secret message", "b");
  EXPECT_THAT(datagram, Not(HasSubstr("secret")));
  EXPECT_EQ(datagram.size(), 16 + kSealBytes);
  EXPECT_EQ(Open(datagram), Verdict::kAccepted);
  EXPECT_EQ(opened_, "a secret message");
}

TEST_F(SealTest, RefusesAnotherKeyAndAnotherReceiver) {
  EXPECT_EQ(Open(Seal("a", {NewKey()}).Close("message", "b")), Verdict::kUnreadable);
  EXPECT_EQ(Open(sender_.Close("message", "c")), Verdict::kUnreadable);
}

TEST_F(SealTest, RefusesEveryChangedBitAndEveryCut) {
  ASSERT_EQ(Open(sender_.Close("first", "b")), Verdict::kAccepted);
  const std::string datagram = sender_.Close("message", "b");
  for (size_t bit = 0; bit < 8 * datagram.size(); ++bit) {
    std::string changed = datagram;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ 1 << bit % 8);
    EXPECT_EQ(Open(changed), Verdict::kUnreadable) << bit;
    EXPECT_EQ(Open(datagram.substr(0, bit / 8)), Verdict::kUnreadable) << bit;
  }
  // A forged counter must not have moved the window.
  EXPECT_EQ(Open(datagram), Verdict::kAccepted);
}

TEST_F(SealTest, RefusesRandomBytes) {
  balance::Random random(TestSeed());
  for (int i = 0; i < 3000; ++i) {
    std::string datagram(1 + random.Below(kDatagramBytes + 10), '\1');
    for (size_t at = 1; at < datagram.size(); ++at) datagram[at] = static_cast<char>(random.Next());
    ASSERT_EQ(Open(datagram), Verdict::kUnreadable);
  }
}

TEST_F(SealTest, AcceptsEachDatagramOnceInAnyOrder) {
  const std::string first = sender_.Close("1", "b");
  const std::string second = sender_.Close("2", "b");
  EXPECT_EQ(Open(second), Verdict::kAccepted);
  EXPECT_EQ(Open(first), Verdict::kAccepted);
  EXPECT_EQ(Open(first), Verdict::kReplay);
  EXPECT_EQ(Open(second), Verdict::kReplay);
  for (int i = 0; i < 5000; ++i) sender_.Close("to another agent", "c");
  EXPECT_EQ(Open(sender_.Close("3", "b")), Verdict::kAccepted);
  EXPECT_EQ(Open(second), Verdict::kReplay);
}

TEST_F(SealTest, RotatesKeysWithoutForgettingReplays) {
  const Key next = NewKey();
  const std::string before = sender_.Close("message", "b");
  const std::string delayed = sender_.Close("message", "b");
  ASSERT_EQ(Open(before), Verdict::kAccepted);
  receiver_.SetKeys({key_, next});
  EXPECT_EQ(Open(before), Verdict::kReplay);
  sender_.SetKeys({next, key_});
  EXPECT_EQ(Open(sender_.Close("message", "b")), Verdict::kAccepted);
  receiver_.SetKeys({next});
  EXPECT_EQ(Open(delayed), Verdict::kUnreadable);
}

TEST(Keys, AreReadAsEditorsSaveThem) {
  const std::string text = "\xEF\xBB\xBF# the new key\r\n" + GenerateKey() + " \r\n\r\n" + GenerateKey();
  EXPECT_EQ(ParseKeys(text)->size(), 2U);
}

TEST(Keys, ErrorsNameTheLineAndNeverQuoteIt) {
  const std::string key = GenerateKey();
  const std::string error(ParseKeys(key + "\n" + key.substr(0, 24)).status().message());
  EXPECT_THAT(error, HasSubstr("line 2"));
  EXPECT_THAT(error, Not(HasSubstr(key.substr(0, 8))));
  EXPECT_FALSE(ParseKeys("# nothing\n").ok());
  EXPECT_FALSE(ParseKeys(key + "\n" + key + "\n" + key + "\n" + key).ok());
}

}  // namespace
}  // namespace cairn::gossip
