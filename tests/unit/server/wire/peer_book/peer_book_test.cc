#include "server/wire/peer_book/peer_book.h"

#include <algorithm>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr raft::NodeId kSelf(1);
constexpr raft::NodeId kPeer(2);

class PeerBookTest : public testing::Test {
 protected:
  // Returns the peers to hang up on.
  std::vector<raft::NodeId> List(const PeerBook::Urls& urls, const PeerBook::Urls& proposed = {}) {
    return Set({{kPeer, "m2", urls, 0, proposed}});
  }
  std::vector<raft::NodeId> Set(const std::vector<PeerAddress>& peers,
                                const std::vector<raft::NodeId>& removed = {}) {
    return book_.SetPeers(peers, removed, [this](raft::NodeId) { return link_; });
  }
  void ConnectAt(const std::string& url) {
    List({url});
    book_.OnAnswered(kPeer, url);
    link_ = {PeerStart(), true};
  }
  // The addresses of one round of attempts.
  PeerBook::Urls Dialled() {
    PeerBook::Urls urls;
    while (const auto address = book_.NextAddress(kPeer)) {
      urls.push_back(address->url);
      if (urls.size() == address->choices) break;
    }
    std::ranges::sort(urls);
    return urls;
  }
  bool Admits(const std::string& certified) {
    return book_.CertificateFits(kPeer, {certified},
                                 [&](const std::string& url) { return url == certified; });
  }

  PeerBook book_{kSelf, {"http://here:1"}, /*max_unlisted=*/1};
  PeerBook::Link link_;
};

TEST_F(PeerBookTest, OnlyAMemberInDoubtLeavesItsTable) {
  ConnectAt("http://answered:1");
  List({"http://listed:1"}, {"http://proposed:1"});
  ASSERT_TRUE(book_.OnCalled(kPeer, {"http://named:1"}));
  EXPECT_THAT(Dialled(), ElementsAre("http://listed:1"));
  EXPECT_THAT(book_.SetDoubt(true), ElementsAre(kPeer));
  EXPECT_THAT(Dialled(),
              ElementsAre("http://answered:1", "http://listed:1", "http://named:1", "http://proposed:1"));
  book_.OnCallEnded(kPeer);
  EXPECT_THAT(Dialled(), ElementsAre("http://answered:1", "http://listed:1", "http://proposed:1"));
}

TEST_F(PeerBookTest, ACertificateForAnotherAddressCountsOnlyInDoubt) {
  List({"https://listed:1"});
  EXPECT_TRUE(Admits("https://listed:1"));
  EXPECT_FALSE(Admits("https://moved:1"));
  book_.SetDoubt(true);
  EXPECT_TRUE(Admits("https://moved:1"));
  EXPECT_FALSE(book_.CertificateFits(kPeer, {"https://moved:1"}, [](const std::string&) { return false; }));
}

TEST_F(PeerBookTest, AWorkingLinkOutlastsANewAddress) {
  ConnectAt("http://old:1");
  EXPECT_THAT(List({"http://new:1"}), IsEmpty());
  link_ = {};
  EXPECT_THAT(List({"http://newer:1"}), ElementsAre(kPeer)) << "an attempt at the old address may hang";
}

TEST_F(PeerBookTest, AMoveToTlsEndsAPlainLinkAndIsTriedFirst) {
  ConnectAt("http://m2:1");
  book_.SetDoubt(true);
  EXPECT_THAT(List({"https://m2:1"}), ElementsAre(kPeer));
  EXPECT_EQ(book_.NextAddress(kPeer).value_or(PeerBook::Address()).url, "https://m2:1");
  book_.OnAnswered(kPeer, "https://m2:1");
  EXPECT_THAT(Dialled(), ElementsAre("https://m2:1"));
}

TEST_F(PeerBookTest, AMemberThatLeavesIsDialledUntilItHasLeft) {
  ConnectAt("http://m2:1");
  EXPECT_THAT(List({}), IsEmpty());
  book_.OnCallEnded(kPeer);
  EXPECT_THAT(Dialled(), ElementsAre("http://m2:1"));
  EXPECT_THAT(Set({}, {kPeer}), ElementsAre(kPeer));
  EXPECT_FALSE(book_.Has(kPeer));
  EXPECT_TRUE(absl::IsPermissionDenied(book_.Check(kPeer, {}, /*names_urls=*/true)));
}

TEST_F(PeerBookTest, AfterARestartAMemberThatLeavesIsCalledBack) {
  List({});
  EXPECT_THAT(Dialled(), IsEmpty());
  EXPECT_FALSE(book_.CertificateFits(kPeer, {}, [](const std::string&) { return true; }));
  EXPECT_TRUE(Admits("https://m2:1"));
  ASSERT_TRUE(book_.OnCalled(kPeer, {"https://m2:1"}));
  EXPECT_THAT(Dialled(), ElementsAre("https://m2:1"));
}

TEST_F(PeerBookTest, AnOlderTableDoesNotEndTheLinkToALaterMember) {
  ConnectAt("http://m2:1");
  EXPECT_THAT(Set({}), IsEmpty());
  EXPECT_THAT(Dialled(), ElementsAre("http://m2:1"));
}

TEST_F(PeerBookTest, AMemberNamesItsSettingsBeforeItsTable) {
  Set({{kSelf, "m1", {"http://former:1", "http://here:1"}}});
  EXPECT_THAT(book_.OwnUrls(), ElementsAre("http://here:1", "http://former:1"));
}

}  // namespace
}  // namespace cairn::server
