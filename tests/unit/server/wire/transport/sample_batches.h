// Batches of peer messages for the tests of their codec.
#ifndef CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_SAMPLE_BATCHES_H_
#define CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_SAMPLE_BATCHES_H_

#include <memory>
#include <string>
#include <utility>

#include "server/loop/ports.h"

namespace cairn::server::sample_batches {

inline constexpr raft::NodeId kFrom(0xa1);
inline constexpr raft::NodeId kTo(0xb2);

inline raft::Payload Bytes(std::string s) { return std::make_shared<const std::string>(std::move(s)); }

inline raft::Message AppendOf(int entries, size_t bytes) {
  raft::Message message;
  message.type = raft::MessageType::kAppend;
  message.from = kFrom;
  message.to = kTo;
  message.term = raft::Term(7);
  message.log_term = raft::Term(6);
  message.index = raft::LogIndex(1'000'000);
  message.commit = raft::LogIndex(999'999);
  for (int i = 1; i <= entries; ++i) {
    message.entries.push_back(
        {raft::Term(7), message.index + i, raft::EntryType::kCommand,
         bytes == 0 ? nullptr : Bytes(std::string(bytes, static_cast<char>('a' + i % 26)))});
  }
  return message;
}

inline PeerBatch FullBatch() {
  PeerBatch batch;
  batch.raft.push_back(AppendOf(3, 300));
  batch.raft.push_back(AppendOf(1, 0));
  raft::Message reply;
  reply.type = raft::MessageType::kAppendReply;
  reply.from = kFrom;
  reply.to = kTo;
  reply.term = raft::Term(~uint64_t{0});
  reply.index = raft::LogIndex(5);
  reply.reject = true;
  reply.reject_hint = raft::LogIndex(4);
  reply.reject_term = raft::Term(3);
  reply.context = ~uint64_t{0};
  reply.force = true;
  batch.raft.push_back(reply);
  batch.forward = {Bytes("one"), Bytes(std::string(5000, 'x'))};
  batch.forward_term = raft::Term(9);
  batch.refused = {{11, ClientError::kTimeout}};
  batch.lease_calls = {{12, -13, true}, {14, 15, false}};
  batch.lease_answers = {{16, -1, 60, ClientError::kOk}};

  auto manifest = std::make_shared<storage::SnapshotManifest>();
  manifest->id = 17;
  manifest->cluster_id = 18;
  manifest->meta.index = raft::LogIndex(19);
  manifest->meta.term = raft::Term(20);
  manifest->meta.configuration = {{raft::NodeId(1), raft::NodeId(2)},
                                  {raft::NodeId(2), raft::NodeId(3)},
                                  {raft::NodeId(4)},
                                  {{raft::NodeId(1), 21}, {raft::NodeId(2), ~uint64_t{0}}}};
  manifest->state_hash = 22;
  manifest->revision = storage::Revision(23);
  manifest->compact_revision = storage::Revision(24);
  manifest->files = {{"000007.sst", 25, 26}, {"MANIFEST-1", 0, 27}};
  using Kind = SnapshotMessage::Kind;
  batch.snapshots.push_back({.kind = Kind::kOffer, .snapshot_id = 17, .manifest = manifest});
  batch.snapshots.push_back(
      {.kind = Kind::kRequest, .snapshot_id = 17, .file = 1, .offset = uint64_t{1} << 40, .bytes = 262'144});
  batch.snapshots.push_back({.kind = Kind::kPart,
                             .snapshot_id = 17,
                             .file = 1,
                             .offset = 28,
                             .data = Bytes(std::string(3000, 'p'))});
  batch.snapshots.push_back({.kind = Kind::kEnd, .snapshot_id = 17, .reason = "the disk is full"});
  batch.founding = {{raft::NodeId(1), 29}, {raft::NodeId(2), 30}};
  batch.founded = true;
  batch.state_hashes = {{raft::LogIndex(64), ~uint64_t{0}, raft::LogIndex(60)}};
  internal::MemberChange change;
  change.set_member_id(31);
  change.add_peer_urls("http://127.0.0.1:2380");
  batch.member_checks = {{32, change}};
  batch.member_check_answers = {{33, ClientError::kUnhealthy}};
  batch.queries = {{34, 35, "who?"}};
  batch.query_answers = {{36, true, "we"}, {37, false, ""}};
  return batch;
}

}  // namespace cairn::server::sample_batches

#endif  // CAIRN_TESTS_UNIT_SERVER_WIRE_TRANSPORT_SAMPLE_BATCHES_H_
