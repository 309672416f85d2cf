#include "server/wire/transport/peer_codec.h"

#include <gmock/gmock.h>
#include <google/protobuf/stubs/logging.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "tests/unit/server/wire/transport/sample_batches.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

using namespace sample_batches;  // NOLINT(google-build-using-namespace)

void ExpectEqual(const SnapshotMessage& a, const SnapshotMessage& b) {
  EXPECT_EQ(a.kind, b.kind);
  EXPECT_EQ(a.snapshot_id, b.snapshot_id);
  EXPECT_EQ(a.file, b.file);
  EXPECT_EQ(a.offset, b.offset);
  EXPECT_EQ(a.bytes, b.bytes);
  EXPECT_EQ(a.reason, b.reason);
  ASSERT_EQ(a.data == nullptr, b.data == nullptr);
  if (a.data != nullptr) {
    EXPECT_EQ(*a.data, *b.data);
  }
  ASSERT_EQ(a.manifest == nullptr, b.manifest == nullptr);
  if (a.manifest == nullptr) return;
  EXPECT_EQ(a.manifest->id, b.manifest->id);
  EXPECT_EQ(a.manifest->cluster_id, b.manifest->cluster_id);
  EXPECT_EQ(a.manifest->meta.index, b.manifest->meta.index);
  EXPECT_EQ(a.manifest->meta.term, b.manifest->meta.term);
  EXPECT_EQ(a.manifest->meta.configuration, b.manifest->meta.configuration);
  EXPECT_EQ(a.manifest->state_hash, b.manifest->state_hash);
  EXPECT_EQ(a.manifest->revision, b.manifest->revision);
  EXPECT_EQ(a.manifest->compact_revision, b.manifest->compact_revision);
  EXPECT_EQ(a.manifest->files, b.manifest->files);
}

void ExpectEqual(const PeerBatch& a, const PeerBatch& b) {
  ASSERT_EQ(a.raft.size(), b.raft.size());
  for (size_t i = 0; i < a.raft.size(); ++i) {
    const raft::Message &x = a.raft[i], &y = b.raft[i];
    EXPECT_EQ(x.type, y.type);
    EXPECT_EQ(x.from, y.from);
    EXPECT_EQ(x.to, y.to);
    EXPECT_EQ(x.term, y.term);
    EXPECT_EQ(x.log_term, y.log_term);
    EXPECT_EQ(x.index, y.index);
    EXPECT_EQ(x.commit, y.commit);
    EXPECT_EQ(x.reject, y.reject);
    EXPECT_EQ(x.reject_hint, y.reject_hint);
    EXPECT_EQ(x.reject_term, y.reject_term);
    EXPECT_EQ(x.context, y.context);
    EXPECT_EQ(x.force, y.force);
    ASSERT_EQ(x.entries.size(), y.entries.size());
    for (size_t j = 0; j < x.entries.size(); ++j) {
      EXPECT_EQ(x.entries[j].term, y.entries[j].term);
      EXPECT_EQ(x.entries[j].index, y.entries[j].index);
      EXPECT_EQ(x.entries[j].type, y.entries[j].type);
      ASSERT_EQ(x.entries[j].data == nullptr, y.entries[j].data == nullptr);
      if (x.entries[j].data == nullptr) continue;
      EXPECT_EQ(*x.entries[j].data, *y.entries[j].data);
    }
  }
  ASSERT_EQ(a.forward.size(), b.forward.size());
  for (size_t i = 0; i < a.forward.size(); ++i) EXPECT_EQ(*a.forward[i], *b.forward[i]);
  EXPECT_EQ(a.forward_term, b.forward_term);
  ASSERT_EQ(a.refused.size(), b.refused.size());
  for (size_t i = 0; i < a.refused.size(); ++i) {
    EXPECT_EQ(a.refused[i].request_id, b.refused[i].request_id);
    EXPECT_EQ(a.refused[i].error, b.refused[i].error);
  }
  ASSERT_EQ(a.lease_calls.size(), b.lease_calls.size());
  for (size_t i = 0; i < a.lease_calls.size(); ++i) {
    EXPECT_EQ(a.lease_calls[i].call_id, b.lease_calls[i].call_id);
    EXPECT_EQ(a.lease_calls[i].lease_id, b.lease_calls[i].lease_id);
    EXPECT_EQ(a.lease_calls[i].keep_alive, b.lease_calls[i].keep_alive);
  }
  ASSERT_EQ(a.lease_answers.size(), b.lease_answers.size());
  for (size_t i = 0; i < a.lease_answers.size(); ++i) {
    EXPECT_EQ(a.lease_answers[i].call_id, b.lease_answers[i].call_id);
    EXPECT_EQ(a.lease_answers[i].ttl_s, b.lease_answers[i].ttl_s);
    EXPECT_EQ(a.lease_answers[i].granted_ttl_s, b.lease_answers[i].granted_ttl_s);
    EXPECT_EQ(a.lease_answers[i].error, b.lease_answers[i].error);
  }
  ASSERT_EQ(a.snapshots.size(), b.snapshots.size());
  for (size_t i = 0; i < a.snapshots.size(); ++i) ExpectEqual(a.snapshots[i], b.snapshots[i]);
  EXPECT_EQ(a.founding, b.founding);
  EXPECT_EQ(a.founded, b.founded);
  ASSERT_EQ(a.state_hashes.size(), b.state_hashes.size());
  for (size_t i = 0; i < a.state_hashes.size(); ++i) {
    EXPECT_EQ(a.state_hashes[i].index, b.state_hashes[i].index);
    EXPECT_EQ(a.state_hashes[i].hash, b.state_hashes[i].hash);
    EXPECT_EQ(a.state_hashes[i].copied_at, b.state_hashes[i].copied_at);
  }
  ASSERT_EQ(a.member_checks.size(), b.member_checks.size());
  for (size_t i = 0; i < a.member_checks.size(); ++i) {
    EXPECT_EQ(a.member_checks[i].call_id, b.member_checks[i].call_id);
    EXPECT_EQ(a.member_checks[i].change.SerializeAsString(), b.member_checks[i].change.SerializeAsString());
  }
  ASSERT_EQ(a.member_check_answers.size(), b.member_check_answers.size());
  for (size_t i = 0; i < a.member_check_answers.size(); ++i) {
    EXPECT_EQ(a.member_check_answers[i].call_id, b.member_check_answers[i].call_id);
    EXPECT_EQ(a.member_check_answers[i].error, b.member_check_answers[i].error);
  }
  ASSERT_EQ(a.queries.size(), b.queries.size());
  for (size_t i = 0; i < a.queries.size(); ++i) {
    EXPECT_EQ(a.queries[i].call_id, b.queries[i].call_id);
    EXPECT_EQ(a.queries[i].kind, b.queries[i].kind);
    EXPECT_EQ(a.queries[i].question, b.queries[i].question);
  }
  ASSERT_EQ(a.query_answers.size(), b.query_answers.size());
  for (size_t i = 0; i < a.query_answers.size(); ++i) {
    EXPECT_EQ(a.query_answers[i].call_id, b.query_answers[i].call_id);
    EXPECT_EQ(a.query_answers[i].known, b.query_answers[i].known);
    EXPECT_EQ(a.query_answers[i].answer, b.query_answers[i].answer);
  }
}

std::string Encode(const PeerBatch& batch) {
  std::string out;
  BatchEncoder encoder;
  EXPECT_TRUE(encoder.Append(batch, &out));
  return out;
}

void Feed(FrameReader* reader, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::span<char> space = reader->Space();
    const size_t n = std::min(space.size(), bytes.size());
    std::copy_n(bytes.data(), n, space.data());
    reader->Commit(n);
    bytes.remove_prefix(n);
  }
}

absl::StatusOr<PeerBatch> Decode(std::string_view body) {
  internal::PeerFrame scratch;
  return DecodeBatch(body, kFrom, kTo, &scratch);
}

TEST(PeerCodecTest, GivesBackWhatWasEncoded) {
  FrameReader reader(kMaxFrameBytes);
  Feed(&reader, Encode(FullBatch()));
  const auto frame = reader.Next();
  ASSERT_TRUE(frame.ok() && frame->has_value());
  EXPECT_EQ((*frame)->type, FrameType::kBatch);
  const absl::StatusOr<PeerBatch> decoded = Decode((*frame)->body);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  ExpectEqual(FullBatch(), *decoded);
}

// The entries are written by hand: protobuf must read the same from them.
TEST(PeerCodecTest, HandWrittenBytesAreTheMessageThatProtobufKnows) {
  const std::string bytes = Encode(FullBatch());
  internal::PeerFrame frame;
  ASSERT_TRUE(frame.ParseFromString(bytes.substr(kFrameHeaderBytes)));
  EXPECT_EQ(frame.raft(0).entries_size(), 3);
  EXPECT_EQ(frame.raft(0).entries(2).index(), 1'000'003u);
  EXPECT_EQ(frame.SerializeAsString().size(), bytes.size() - kFrameHeaderBytes);
}

TEST(PeerCodecTest, CutsFramesOutOfAnyPieces) {
  std::string stream;
  BatchEncoder encoder;
  for (int i = 0; i < 20; ++i) {
    PeerBatch batch;
    batch.raft.push_back(AppendOf(i, 10'000));
    ASSERT_TRUE(encoder.Append(batch, &stream));
  }
  std::mt19937_64 random(3);
  FrameReader reader(kMaxFrameBytes);
  std::string_view rest = stream;
  int frames = 0;
  while (!rest.empty()) {
    const size_t n = std::min<size_t>(rest.size(), random() % 50'000);
    Feed(&reader, rest.substr(0, n));
    rest.remove_prefix(n);
    while (true) {
      const auto frame = reader.Next();
      ASSERT_TRUE(frame.ok()) << frame.status();
      if (!frame->has_value()) break;
      const auto batch = Decode((*frame)->body);
      ASSERT_TRUE(batch.ok());
      EXPECT_EQ(batch->raft[0].entries.size(), static_cast<size_t>(frames++));
    }
  }
  EXPECT_EQ(frames, 20);
}

TEST(PeerCodecTest, RefusesAFrameThatIsTooLargeBeforeItArrives) {
  FrameReader reader(kMaxHelloBytes);
  PeerBatch batch;
  batch.forward = {Bytes(std::string(kMaxHelloBytes, 'x'))};
  Feed(&reader, Encode(batch).substr(0, kFrameHeaderBytes));
  const auto frame = reader.Next();
  ASSERT_FALSE(frame.ok());
  EXPECT_THAT(std::string(frame.status().message()), HasSubstr("allowed are 4096"));
}

TEST(PeerCodecTest, DoesNotEncodeABatchTooLargeForAFrame) {
  PeerBatch batch;
  batch.forward = {Bytes(std::string(kMaxFrameBytes, 'x'))};
  std::string out = "before";
  BatchEncoder encoder;
  EXPECT_FALSE(encoder.Append(batch, &out));
  EXPECT_EQ(out, "before");
}

TEST(PeerCodecTest, MemoryFollowsWhatArrivesNotWhatIsAnnounced) {
  FrameReader reader(kMaxFrameBytes);
  PeerBatch batch;
  batch.forward = {Bytes(std::string(kMaxFrameBytes - 100, 'x'))};
  Feed(&reader, Encode(batch).substr(0, kFrameHeaderBytes + 10));
  ASSERT_TRUE(reader.Next().ok());
  EXPECT_LE(reader.Space().size(), 256u << 10);
}

TEST(PeerCodecTest, NoticesEveryFlippedBit) {
  PeerBatch batch;
  batch.raft.push_back(AppendOf(1, 20));
  const std::string good = Encode(batch);
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    FrameReader reader(kMaxFrameBytes);
    Feed(&reader, bad);
    const auto frame = reader.Next();
    // A longer length waits for bytes that the checksum will not fit.
    EXPECT_TRUE(!frame.ok() || !frame->has_value()) << bit;
  }
}

TEST(PeerCodecTest, RefusesMessagesOfOthersAndOfUnknownKinds) {
  auto refused = [](auto change) {
    internal::PeerFrame frame;
    internal::RaftMessage* message = frame.add_raft();
    message->set_type(1);
    message->set_from(kFrom.value());
    message->set_to(kTo.value());
    internal::RaftEntry* entry = message->add_entries();
    entry->set_index(1);
    change(*message);
    return !Decode(frame.SerializeAsString()).ok();
  };
  EXPECT_FALSE(refused([](internal::RaftMessage&) {}));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_from(1); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_to(1); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_type(0); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_type(12); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_type(257); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.set_type(2); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.mutable_entries(0)->set_index(2); }));
  EXPECT_TRUE(refused([](internal::RaftMessage& m) { m.mutable_entries(0)->set_type(2); }));
}

TEST(PeerCodecTest, TakesAnErrorThatOnlyANewerMemberKnowsAsUnknownOutcome) {
  internal::PeerFrame frame;
  frame.add_refused()->set_error(100'000);
  frame.add_refused()->set_error(255);
  const auto batch = Decode(frame.SerializeAsString());
  ASSERT_TRUE(batch.ok());
  EXPECT_EQ(batch->refused[0].error, ClientError::kTimeout);
  EXPECT_EQ(batch->refused[1].error, ClientError::kTimeout);
}

TEST(PeerCodecTest, SurvivesRandomAndMutatedBytes) {
  const google::protobuf::LogSilencer silent;  // it tells of every text that is not UTF-8
  std::mt19937_64 random(11);
  const std::string good = Encode(FullBatch());
  int decoded = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string body = good.substr(kFrameHeaderBytes);
    const int changes = static_cast<int>(random() % 4);
    for (int i = 0; i < changes; ++i) body[random() % body.size()] = static_cast<char>(random());
    if (random() % 4 == 0) body.resize(random() % body.size());
    if (Decode(body).ok()) ++decoded;

    std::string stream = good;
    for (int i = 0; i < 3; ++i) stream[random() % 24] = static_cast<char>(random());
    FrameReader reader(kMaxFrameBytes);
    Feed(&reader, stream);
    while (true) {
      const auto frame = reader.Next();
      if (!frame.ok() || !frame->has_value()) break;
    }
  }
  EXPECT_GT(decoded, 100);
}

}  // namespace
}  // namespace cairn::server
