#include "storage/mvcc/tail_writer.h"

#include <string>

#include "absl/strings/cord.h"

namespace cairn::storage {
namespace {

constexpr const char* kUnderWayPayload = "cairn/commit-under-way";

}  // namespace

bool IsCommitUnderWay(const absl::Status& status) { return status.GetPayload(kUnderWayPayload).has_value(); }

absl::Status TailWriter::WritePart() {
  // Wait for each flush before starting the next, or the parts would pile up in the engine's buffers.
  if (unflushed_bytes_ >= state_.options.flush_bytes / 8) {
    if (flusher_.flushing()) return absl::UnavailableError("a large deletion waits for the disk");
    unflushed_bytes_ = 0;
    flusher_.Start();
  }
  if (part_ == nullptr) FillPart();
  if (absl::Status status = state_.engine.Write(*part_); !status.ok()) return status;
  unflushed_bytes_ += part_->size_bytes();
  part_ = nullptr;
  if (tails_.empty()) return absl::OkStatus();
  absl::Status under_way = absl::UnavailableError("a large deletion is being written");
  under_way.SetPayload(kUnderWayPayload, absl::Cord());
  return under_way;
}

void TailWriter::FillPart() {
  part_ = state_.engine.NewBatch();
  std::string bytes;
  do {
    const AppliedTail& tail = *tails_.front();
    const EventPosition position = tail.PositionOf(next_);
    const Event event = tail.At(next_);
    EncodeEventRecord(position, {event.is_delete, event.space, event.previous, *event.wire}, &bytes);
    part_->Put(Family::kEvents, View(EncodeEventKey(position)), bytes);
    if (++next_ < tail.size()) continue;
    tails_.pop_front();
    next_ = 0;
  } while (!tails_.empty() && part_->size_bytes() < state_.options.deletion_bytes / 4);
}

}  // namespace cairn::storage
