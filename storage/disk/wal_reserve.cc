#include "storage/disk/wal_reserve.h"

#include <algorithm>
#include <mutex>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"

namespace cairn::storage {
namespace {

// The reserve writes every byte twice, which pays only for a run of small syncs.
constexpr uint64_t kSmallSyncBytes = 8 << 10;
constexpr int kSmallSyncsInARow = 16;
// When less than this is left, the reserve grows by as much.
constexpr uint64_t kReserveBytes = 64 << 10;

const std::string& UnusedSector() {
  constexpr std::string_view kMark = "reserved";
  static const std::string& sector = (new std::string(kSectorBytes - kMark.size(), '\0'))->append(kMark);
  return sector;
}

class ReservingWal : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    const std::lock_guard lock(mutex_);
    const uint64_t end = written_ + data.size();
    rocksdb::Slice bytes = data;
    if (end < size_) {
      padded_.assign(data.data(), data.size());
      padded_.resize(std::min(EndOfPadding(end), size_) - written_);
      bytes = padded_;
    }
    rocksdb::IOStatus status = target()->PositionedAppend(bytes, written_, options, debug);
    if (!status.ok()) return status;
    written_ = end;
    size_ = std::max(size_, end);
    return status;
  }

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*info*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    const std::lock_guard lock(mutex_);
    if (const uint64_t bytes = written_ - std::exchange(synced_, written_); bytes > 0)
      small_syncs_ = bytes <= kSmallSyncBytes ? std::min(small_syncs_ + 1, kSmallSyncsInARow) : 0;
    if (small_syncs_ == kSmallSyncsInARow && size_ < written_ + kReserveBytes && !cannot_grow_) {
      // A power cut can leave the new sectors as zeros. Directly behind a torn record, they would look like
      // lost records. The record is therefore synced first, unless an unused sector lies in between.
      if (size_ <= EndOfPadding(written_)) {
        if (rocksdb::IOStatus status = target()->Sync(options, debug); !status.ok()) return status;
      }
      Grow(options, debug);
    }
    return target()->Sync(options, debug);
  }

  uint64_t GetFileSize(const rocksdb::IOOptions& /*options*/, rocksdb::IODebugContext* /*debug*/) override {
    const std::lock_guard lock(mutex_);
    return written_;
  }

  rocksdb::IOStatus Close(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    const std::lock_guard lock(mutex_);
    // A reserve that stays is harmless. A crash leaves one too.
    if (size_ > written_) target()->Truncate(written_, options, debug).PermitUncheckedError();
    size_ = written_;
    return target()->Close(options, debug);
  }

 private:
  void Grow(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) {
    std::string bytes(std::max(EndOfPadding(written_), size_) - size_, '\0');
    for (uint64_t added = 0; added < kReserveBytes; added += kSectorBytes) bytes += UnusedSector();
    if (target()->PositionedAppend(bytes, size_, options, debug).ok()) {
      size_ += bytes.size();
      return;
    }
    // The disk is probably full. The records may still fit.
    cannot_grow_ = true;
    target()->Truncate(size_, options, debug).PermitUncheckedError();
  }

  std::mutex mutex_;
  uint64_t written_ ABSL_GUARDED_BY(mutex_) = 0;  // the end of the records
  uint64_t synced_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t size_ ABSL_GUARDED_BY(mutex_) = 0;  // the end of the file
  int small_syncs_ ABSL_GUARDED_BY(mutex_) = 0;
  bool cannot_grow_ ABSL_GUARDED_BY(mutex_) = false;
  std::string padded_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

bool IsUnusedSector(std::string_view sector) { return sector == UnusedSector(); }

uint64_t EndOfPadding(uint64_t end_of_record) {
  constexpr uint64_t kLastByteOfHeader = 6;
  return ((end_of_record + kLastByteOfHeader) / kSectorBytes + 1) * kSectorBytes;
}

std::unique_ptr<rocksdb::FSWritableFile> WithReserve(std::unique_ptr<rocksdb::FSWritableFile> wal) {
  return std::make_unique<ReservingWal>(std::move(wal));
}

}  // namespace cairn::storage
