#include "storage/disk/wal_needs.h"

#include <algorithm>
#include <limits>
#include <map>

#include "google/protobuf/io/coded_stream.h"
#include "storage/disk/torn_wal.h"

namespace cairn::storage {
namespace {

// The tags of a record's fields, from RocksDB's db/version_edit.h.
enum EditTag : uint32_t {
  kEditComparator = 1,
  kEditLogNumber = 2,
  kEditNextFileNumber = 3,
  kEditLastSequence = 4,
  kEditCompactCursor = 5,
  kEditDeletedFile = 6,
  kEditPrevLogNumber = 9,
  kEditMinLogNumberToKeep = 10,
  kEditNewFile = 103,
  kEditFamily = 200,
  kEditFamilyAdd = 201,
  kEditMaxFamily = 203,
  kEditIgnorable = 1 << 13,  // a flag; the field is a string
};
constexpr uint64_t kEndOfNewFile = 1;

struct ManifestEdit {
  uint64_t family = 0;
  std::optional<uint64_t> log_number;
  uint64_t min_log_number = 0;
  uint64_t last_sequence = 0;
};

class EditReader {
 public:
  explicit EditReader(std::string_view record)
      : input_(reinterpret_cast<const uint8_t*>(record.data()), static_cast<int>(record.size())) {}

  std::optional<ManifestEdit> Read() {
    ManifestEdit edit;
    while (ok_ && !input_.ExpectAtEnd()) ReadField(&edit);
    if (!ok_) return std::nullopt;
    return edit;
  }

 private:
  void ReadField(ManifestEdit* edit) {
    const uint64_t tag = Number();
    switch (tag) {
      case kEditFamily:
        edit->family = Number();
        return;
      case kEditLogNumber:
        edit->log_number = Number();
        return;
      case kEditMinLogNumberToKeep:
        edit->min_log_number = Number();
        return;
      case kEditLastSequence:
        edit->last_sequence = Number();
        return;
      case kEditNextFileNumber:
      case kEditPrevLogNumber:
      case kEditMaxFamily:
        return Skip("n");
      case kEditComparator:
      case kEditFamilyAdd:
        return Skip("s");
      case kEditCompactCursor:
        return Skip("ns");
      case kEditDeletedFile:
        return Skip("nn");
      case kEditNewFile:
        Skip("nnnssnn");
        while (ok_ && Number() != kEndOfNewFile) Skip("s");
        return;
      default:
        ok_ = ok_ && (tag & kEditIgnorable) != 0;
        return Skip("s");
    }
  }

  // In `layout`, n is a varint, and s is a string after its length.
  void Skip(std::string_view layout) {
    for (const char kind : layout) {
      const uint64_t number = Number();
      if (kind == 's') ok_ = ok_ && input_.Skip(static_cast<int>(number));
    }
  }

  uint64_t Number() {
    uint64_t number = 0;
    ok_ = ok_ && input_.ReadVarint64(&number);
    return number;
  }

  google::protobuf::io::CodedInputStream input_;
  bool ok_ = true;
};

}  // namespace

std::optional<WalNeeds> ReadWalNeeds(std::string_view manifest) {
  WalNeeds needs;
  std::map<uint64_t, uint64_t> wal_of_family = {{0, 0}};
  bool known = true;
  VisitWholeRecords(manifest, [&](std::string_view record) {
    const std::optional<ManifestEdit> edit = EditReader(record).Read();
    known = known && edit.has_value();
    if (!edit) return;
    needs.oldest = std::max(needs.oldest, edit->min_log_number);
    needs.last_sequence = std::max(needs.last_sequence, edit->last_sequence);
    if (!edit->log_number) return;
    wal_of_family[edit->family] = std::max(wal_of_family[edit->family], *edit->log_number);
    needs.numbers.insert(*edit->log_number);
  });
  if (!known) return std::nullopt;
  uint64_t unflushed = std::numeric_limits<uint64_t>::max();
  for (const auto& [family, wal] : wal_of_family) unflushed = std::min(unflushed, wal);
  needs.oldest = std::max(needs.oldest, unflushed);
  needs.default_family_wal = std::max(needs.oldest, wal_of_family[0]);
  needs.numbers.insert(needs.oldest);
  needs.numbers.erase(needs.numbers.begin(), needs.numbers.lower_bound(std::max<uint64_t>(needs.oldest, 1)));
  return needs;
}

}  // namespace cairn::storage
