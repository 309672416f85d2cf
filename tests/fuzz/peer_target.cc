// Messages between members. An input is read as a stream of frames, and also as the body of one batch or
// Hello, because no mutation would pass a frame's checksum.
#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>

#include "gtest/gtest.h"
#include "server/wire/transport/handshake.h"
#include "server/wire/transport/peer_codec.h"
#include "tests/fuzz/target.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/wire/transport/sample_batches.h"

namespace cairn::fuzz {
namespace {

using server::sample_batches::kFrom;
using server::sample_batches::kTo;

// Returns the bodies before the first bad frame.
Inputs BodiesOfFrames(std::string_view stream) {
  Inputs bodies;
  server::FrameReader reader(server::kMaxFrameBytes);
  while (!stream.empty()) {
    const std::span<char> space = reader.Space();
    const size_t size = stream.copy(space.data(), std::min<size_t>(space.size(), 1000));
    stream.remove_prefix(size);
    reader.Commit(size);
    for (;;) {
      const absl::StatusOr<std::optional<server::Frame>> next = reader.Next();
      if (!next.ok()) return bodies;
      const std::optional<server::Frame>& frame = *next;
      if (!frame.has_value()) break;
      bodies.emplace_back(frame->body);
    }
  }
  return bodies;
}

// Member kTo of cluster 1 knows only member kFrom.
server::Handshake HandshakeOf(raft::NodeId self, server::PeerBook& book) {
  static const server::FakeLoop kLoop;
  book.SetPeers({{self == kTo ? kFrom : kTo, "other", {"http://127.0.0.1:2380"}, 7}}, {raft::NodeId(99)},
                [](raft::NodeId /*peer*/) { return server::PeerBook::Link(); });
  server::PeerStart own;
  own.incarnation = 7;
  own.build = {storage::kNewestLevel, "0.1.0", absl::ZeroDuration()};
  return {1, self, own, book, kLoop};
}

void ReadAsHello(std::string_view input) {
  internal::Hello hello;
  if (!hello.ParseFromArray(input.data(), static_cast<int>(input.size()))) return;
  server::PeerBook book(kTo, {}, 2);
  const server::Handshake handshake = HandshakeOf(kTo, book);
  const absl::Status checked = handshake.Check(hello);
  if (checked.ok()) {
    EXPECT_TRUE(hello.cluster_id() == 1 && hello.to_member_id() == kTo.value() && hello.member_id() != 99);
  } else {
    (void)handshake.KindOf(hello, checked);
    EXPECT_FALSE(handshake.Refusal(kFrom, checked).refused().empty());
  }
  const bool must_stop = handshake.SaysRemoved(hello, kFrom) || handshake.SaysOutdated(hello, kFrom);
  EXPECT_FALSE(handshake.CheckAnswer(hello, kFrom).ok() && must_stop);
}

void FuzzPeer(std::string_view input) {
  BodiesOfFrames(input);
  ReadAsHello(input);
  internal::PeerFrame scratch;
  const absl::StatusOr<server::PeerBatch> batch = server::DecodeBatch(input, kFrom, kTo, &scratch);
  if (!batch.ok()) return;
  for (const raft::Message& message : batch->raft) EXPECT_TRUE(message.from == kFrom && message.to == kTo);
  std::string frames;
  ASSERT_TRUE(server::BatchEncoder().Append(*batch, &frames));
  size_t messages = 0;
  for (const std::string& body : BodiesOfFrames(frames)) {
    const absl::StatusOr<server::PeerBatch> again = server::DecodeBatch(body, kFrom, kTo, &scratch);
    ASSERT_TRUE(again.ok()) << again.status();
    messages += again->raft.size();
  }
  EXPECT_EQ(messages, batch->raft.size());
}

Inputs PeerSeeds() {
  std::array<server::PeerBatch, 3> batches = {server::sample_batches::FullBatch()};
  batches[1].raft = {server::sample_batches::AppendOf(2, 10)};
  batches[2].snapshots = {batches[0].snapshots.front()};
  server::PeerBook book(kFrom, {"http://127.0.0.1:2381"}, 2);
  Inputs seeds = {HandshakeOf(kFrom, book).HelloTo(kTo).SerializeAsString()};
  for (const server::PeerBatch& batch : batches) {
    std::string frames;
    server::BatchEncoder().Append(batch, &frames);
    for (const std::string& body : BodiesOfFrames(frames)) seeds.push_back(body);
    seeds.push_back(frames);
  }
  return seeds;
}

const bool kHasPeer = AddTarget("peer", {FuzzPeer, PeerSeeds});

}  // namespace
}  // namespace cairn::fuzz
