// Helpers for tests of state keepers: entries for their stores, and the transfer of a snapshot.
#ifndef CAIRN_TESTS_UNIT_STORAGE_DISK_KEEPER_TEST_UTIL_H_
#define CAIRN_TESTS_UNIT_STORAGE_DISK_KEEPER_TEST_UTIL_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/internal/command.pb.h"
#include "raft/conf_change.h"
#include "storage/mvcc/state_keeper.h"
#include "tests/unit/storage/disk/manual_loop.h"

namespace cairn::storage {

// Work and what follows it, both on the loop.
inline OffloadFn OffloadTo(ManualLoop* loop) {
  return [post = loop->post()](absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
    post([post, work = std::move(work), done = std::move(done)]() mutable {
      work();
      post(std::move(done));
    });
  };
}

// The first entry of a cluster of one member.
inline raft::Entry FoundingEntry() {
  raft::ConfChange change;
  change.configuration.voters = {raft::NodeId(1)};
  change.configuration.incarnations = {{raft::NodeId(1), 7}};
  internal::CommandBatch context;
  internal::ClusterFounding* founding = context.add_commands()->mutable_cluster_founding();
  founding->set_cluster_id(0xc1);
  internal::MemberRecord* member = founding->add_members();
  member->set_member_id(1);
  member->set_name("one");
  member->add_peer_urls("http://127.0.0.1:2380");
  member->set_incarnation(7);
  change.context = context.SerializeAsString();
  return {raft::Term(1), raft::LogIndex(1), raft::EntryType::kConfChange, raft::EncodeConfChange(change)};
}

inline raft::Entry PutEntry(uint64_t index, const std::string& key, const std::string& value) {
  internal::CommandBatch batch;
  etcdserverpb::PutRequest* put = batch.add_commands()->mutable_put();
  put->set_key(key);
  put->set_value(value);
  return {raft::Term(1), raft::LogIndex(index), raft::EntryType::kCommand,
          std::make_shared<const std::string>(batch.SerializeAsString())};
}

// Applies puts of `count` keys, `from` being the first one's number, behind what is there.
inline void PutKeys(Store* store, int from, int count) {
  Outcome outcome;
  std::vector<raft::Entry> entries;
  uint64_t next = store->applied_index().value() + 1;
  if (next == 1) entries.push_back(FoundingEntry()), ++next;
  for (int i = from; i < from + count; ++i) {
    entries.push_back(
        PutEntry(next++, absl::StrCat("key", i), std::string(100, static_cast<char>('a' + i % 26))));
  }
  store->Apply(entries, &outcome);
  ASSERT_TRUE(store->Commit().ok());
}

inline void RaiseLevel(Store* store, Level level) {
  internal::CommandBatch context;
  context.add_commands()->mutable_raise_level()->set_level(NumberOf(level));
  const raft::Entry entry = {raft::Term(1), store->applied_index() + 1, raft::EntryType::kConfChange,
                             raft::EncodeConfChange({store->configuration(), context.SerializeAsString()})};
  Outcome outcome;
  store->Apply({&entry, 1}, &outcome);
  ASSERT_TRUE(store->Commit().ok());
}

inline absl::StatusOr<std::shared_ptr<SnapshotSource>> TakeFrom(StateKeeper* keeper, ManualLoop* loop) {
  absl::StatusOr<std::shared_ptr<SnapshotSource>> result;
  bool done = false;
  keeper->TakeSnapshot([&](absl::StatusOr<std::shared_ptr<SnapshotSource>> source) {
    result = std::move(source);
    done = true;
  });
  loop->RunUntil([&] { return done; });
  return result;
}

inline absl::StatusOr<std::shared_ptr<SnapshotSink>> ReceiveIn(StateKeeper* keeper,
                                                               const SnapshotManifest& manifest,
                                                               ManualLoop* loop) {
  absl::StatusOr<std::shared_ptr<SnapshotSink>> result;
  bool done = false;
  keeper->Receive(manifest, [&](absl::StatusOr<std::shared_ptr<SnapshotSink>> sink) {
    result = std::move(sink);
    done = true;
  });
  loop->RunUntil([&] { return done; });
  return result;
}

inline absl::StatusOr<std::string> LoadIn(StateKeeper* keeper, std::shared_ptr<SnapshotSink> sink,
                                          ManualLoop* loop) {
  absl::StatusOr<std::string> result;
  bool done = false;
  keeper->Load(std::move(sink), [&](absl::StatusOr<std::string> directory) {
    result = std::move(directory);
    done = true;
  });
  loop->RunUntil([&] { return done; });
  return result;
}

// What is missing of one file, in parts.
inline absl::Status CopyFile(SnapshotSource* source, SnapshotSink* sink, size_t file, size_t part = 700) {
  std::string bytes;
  for (uint64_t at = sink->present()[file]; at < source->manifest().files[file].bytes; at += bytes.size()) {
    absl::Status status = source->Read(file, at, part, &bytes);
    if (status.ok()) status = sink->Write(file, at, bytes);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

inline absl::Status Copy(SnapshotSource* source, SnapshotSink* sink, size_t part = 700) {
  for (size_t file = 0; file < source->manifest().files.size(); ++file) {
    if (absl::Status status = CopyFile(source, sink, file, part); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_DISK_KEEPER_TEST_UTIL_H_
