#include "storage/disk/batch_shape.h"

#include <algorithm>
#include <optional>

#include "storage/disk/wal_reserve.h"

namespace cairn::storage {
namespace {

// From RocksDB's db/dbformat.h. The log store uses no other kinds of writes.
enum WriteTag : uint8_t { kTagDelete = 0, kTagPut = 1, kTagFamilyDelete = 4, kTagFamilyPut = 5 };

// After the first problem, all further reads return 0.
class BatchReader {
 public:
  BatchReader(std::string_view wal, uint64_t record)
      : wal_(wal), record_(record), at_(record + kWalHeaderBytes) {}

  BatchShape Read() {
    Skip(6);
    Require(Fixed(2) == 0);  // No sequence number comes near 2^48.
    for (uint64_t writes = Fixed(4); writes > 0 && !problem_; --writes) ReadWrite();
    return {problem_.value_or(BatchShape::Kind::kWhole), at_};
  }

 private:
  void ReadWrite() {
    const uint8_t tag = Byte();
    Require(tag == kTagDelete || tag == kTagPut || tag == kTagFamilyDelete || tag == kTagFamilyPut);
    if (tag == kTagFamilyDelete || tag == kTagFamilyPut) Varint();
    const uint64_t key_bytes = Varint();
    Require(key_bytes > 0);
    Skip(key_bytes);
    if (tag == kTagPut || tag == kTagFamilyPut) Skip(Varint());
  }

  void Require(bool holds) {
    if (!holds && !problem_) problem_ = BatchShape::Kind::kMalformed;
  }

  void Skip(uint64_t bytes) {
    while (bytes > 0 && !problem_) {
      if (at_ % kWalBlockBytes == 0) at_ += kWalHeaderBytes;
      const uint64_t step = std::min(bytes, kWalBlockBytes - at_ % kWalBlockBytes);
      at_ += step;
      bytes -= step;
      if (at_ > wal_.size()) problem_ = BatchShape::Kind::kUnfinished;
    }
  }

  uint8_t Byte() {
    Skip(1);
    if (problem_) return 0;
    const auto byte = static_cast<uint8_t>(wal_[at_ - 1]);
    if (byte != 0) return byte;
    const uint64_t sector = (at_ - 1) / kSectorBytes * kSectorBytes;
    const uint64_t from = std::max(sector, record_);
    if (wal_.substr(from, sector + kSectorBytes - from).find_first_not_of('\0') == std::string_view::npos)
      problem_ = BatchShape::Kind::kUnfinished;
    return 0;
  }

  uint64_t Fixed(int bytes) {
    uint64_t number = 0;
    for (int i = 0; i < bytes; ++i) number |= uint64_t{Byte()} << (8 * i);
    return number;
  }

  uint64_t Varint() {
    uint64_t number = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      const uint8_t byte = Byte();
      number |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return number;
    }
    Require(false);
    return 0;
  }

  const std::string_view wal_;
  const uint64_t record_;
  uint64_t at_;
  std::optional<BatchShape::Kind> problem_;
};

}  // namespace

BatchShape ReadBatchShape(std::string_view wal, uint64_t record) { return BatchReader(wal, record).Read(); }

}  // namespace cairn::storage
