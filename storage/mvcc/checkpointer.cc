#include "storage/mvcc/checkpointer.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>
#include <utility>

#include "storage/mvcc/checkpoint.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {
namespace {

constexpr size_t kCheckpointsKept = 2;
constexpr size_t kWriteBytes = 1 << 20;

// Applies events to an index in small groups, so that their cache misses in its hash table overlap.
class PrefetchingInserter {
 public:
  void Add(KeyIndex& index, std::string_view key, const KeyVersion& version) {
    if (size_ == group_.size()) Finish();
    index.Prefetch(key);
    Waiting& event = group_[size_++];
    event.index = &index;
    event.key.assign(key);
    event.version = version;
  }
  void Finish() {
    for (const Waiting& event : std::span(group_).first(size_)) event.index->Apply(event.key, event.version);
    size_ = 0;
  }

 private:
  struct Waiting {
    KeyIndex* index = nullptr;
    std::string key;
    KeyVersion version;
  };
  std::array<Waiting, 16> group_;
  size_t size_ = 0;
};

}  // namespace

// A checkpoint that is being written. The offloaded write may outlive the store.
struct Checkpointer::Job {
  explicit Job(const CheckpointHeader& h) : header(h), encoder(h) {}

  const CheckpointHeader header;
  CheckpointEncoder encoder;
  std::unique_ptr<BlobWriter> writer;
  Space space = Space::kEtcd;  // of next_key
  std::string next_key;
  DeadRevisions dead;  // awaiting removal when the checkpoint began
  bool all_visited = false;
  bool writing = false;  // Another thread is using the encoder, the writer and `dead`.
};

absl::Status Checkpointer::LoadIndex(DeadRevisions* unremoved) {
  std::vector<std::string> names;
  for (std::string& name : blobs_.List()) {
    CheckpointHeader header;
    if (ParseCheckpointName(name, &header)) names.push_back(std::move(name));
  }
  int64_t revision = 0;
  // An unusable checkpoint is removed, so that it holds back no tombstones.
  while (!names.empty()) {
    CheckpointHeader header;
    CheckpointRecords records;
    DeadRevisions dead;
    const absl::StatusOr<std::unique_ptr<BlobReader>> blob = blobs_.OpenReader(names.back());
    absl::Status status = blob.status();
    if (status.ok()) status = DecodeCheckpoint(**blob, state_.options.database_id, &header, &records, &dead);
    if (status.ok() && header.applied_index <= state_.committed.applied_index) {
      state_.keys.of(Space::kEtcd).Load(std::move(records.etcd));
      state_.keys.of(Space::kSystem).Load(std::move(records.system));
      *unremoved = std::move(dead);
      revision = header.revision;
      break;
    }
    records.Delete();
    status = blobs_.Remove(names.back());
    if (!status.ok()) return status;
    names.pop_back();
  }
  kept_ = std::move(names);
  return ReplayEvents(revision);
}

absl::Status Checkpointer::ReplayEvents(int64_t after) {
  const EventKey begin = EncodeEventKey({Revision(after + 1), 0});
  auto events = state_.engine.LongScan(Family::kEvents, View(begin), {});
  PrefetchingInserter inserter;
  for (; events->Valid(); events->Next()) {
    EventPosition position;
    EventRecord record;
    EventView event;
    absl::Status status = DecodeEventKey(events->key(), &position);
    // A flush can catch a write half-way. That entry is applied and written again.
    if (status.ok() && position.main.value() > state_.committed.revision) break;
    if (status.ok()) status = DecodeEventRecord(position, events->value(), &record);
    if (!status.ok()) return status;
    if (!ParseEventWire(record.wire, &event)) return absl::DataLossError("a stored event does not parse");
    event.version.sub = static_cast<uint32_t>(position.sub);
    inserter.Add(state_.keys.of(record.space), event.key, event.version);
    ++events_since_;
  }
  inserter.Finish();
  return events->status();
}

int64_t Checkpointer::TombstoneBound() const {
  int64_t bound = std::numeric_limits<int64_t>::max();
  if (job_ != nullptr) bound = job_->header.revision;
  CheckpointHeader oldest;
  if (!kept_.empty() && ParseCheckpointName(kept_.front(), &oldest)) {
    bound = std::min(bound, oldest.revision);
  }
  return bound;
}

bool Checkpointer::Due() const {
  if (running()) return false;
  // While puts are refused, the tombstones that older checkpoints hold may be the only space left to free.
  const bool frees = state_.cluster.no_space() && events_since_ > 0 &&
                     TombstoneBound() < state_.committed.compact_revision &&
                     compactor_.held_tombstones() > state_.keys.live_keys() / 2;
  return frees ||
         events_since_ >= std::max(state_.options.checkpoint_min_events, state_.keys.live_keys() / 2);
}

bool Checkpointer::KeepsTooMany() const {
  return kept_.size() > (state_.cluster.no_space() ? 1 : kCheckpointsKept);
}

void Checkpointer::Start() {
  const CheckpointHeader header{state_.options.database_id, state_.committed.applied_index,
                                state_.committed.revision};
  events_since_ = 0;
  auto writer = blobs_.Create(CheckpointName(header));
  if (!writer.ok()) return;  // The disk may be full. The next checkpoint is due after as many events again.
  job_ = std::make_shared<Job>(header);
  pin_ = std::make_unique<Pin>(compactor_, header.revision);
  job_->writer = std::move(*writer);
  job_->dead = compactor_.Unremoved();
}

bool Checkpointer::Slice(WorkBudget* budget) {
  DropOldest();
  Job* c = job_.get();
  if (c == nullptr || c->writing) return false;
  while (!c->all_visited) {
    auto cursor = state_.keys.of(c->space).Seek(c->next_key);
    while (cursor.Valid() && !budget->spent() && c->encoder.pending_bytes() < kWriteBytes) {
      c->encoder.Add(*cursor.record());
      budget->Spend(kEncodeKeyNs);
      cursor.Next();
    }
    if (cursor.Valid()) {
      c->next_key.assign(cursor.record()->key());
      if (c->encoder.pending_bytes() < kWriteBytes) return true;
      break;
    }
    c->all_visited = c->space == Space::kSystem;
    c->space = Space::kSystem;
    c->next_key.clear();
  }
  c->writing = true;
  auto status = std::make_shared<absl::Status>();
  state_.offload(
      [c = job_, status] {
        // There may be millions of dead revisions, which is too many for a slice.
        if (c->all_visited) c->encoder.Finish(c->dead);
        *status = c->writer->Append(c->encoder.Take());
        if (status->ok() && c->all_visited) *status = c->writer->Commit();
      },
      lifetime_.Guard([this, status] {
        job_->writing = false;
        if (!status->ok() || job_->all_visited) Finish(status->ok());
        state_.WakeBackground();
      }));
  return false;
}

void Checkpointer::Finish(bool ok) {
  if (ok) kept_.push_back(CheckpointName(job_->header));
  pin_.reset();
  job_.reset();
  if (ok) DropOldest();
}

void Checkpointer::DropOldest() {
  if (dropping_ || !KeepsTooMany()) return;
  dropping_ = true;
  auto status = std::make_shared<absl::Status>();
  state_.offload([blobs = &blobs_, name = kept_.front(), status] { *status = blobs->Remove(name); },
                 lifetime_.Guard([this, status] {
                   dropping_ = false;
                   // After a failure, the checkpoint counts as kept, and the next slice tries again.
                   if (!status->ok() && !absl::IsNotFound(*status)) return;
                   kept_.erase(kept_.begin());
                   DropOldest();
                   state_.WakeBackground();  // The tombstones of that checkpoint are due.
                 }));
}

}  // namespace cairn::storage
