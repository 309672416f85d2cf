#include "storage/disk/torn_wal.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "storage/disk/batch_shape.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/disk/wal_reserve.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

enum Type : uint8_t { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// So many zeros in one sector prove that the sector was not written. A record rarely has as many of its own.
constexpr uint64_t kWalZeros = 64;
// A record of a MANIFEST is short, and holds numbers and keys of 16 bytes.
constexpr uint64_t kManifestZeros = 16;

constexpr std::array<uint32_t, 256> Crc32cTable() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78u : 0);
    table[i] = crc;
  }
  return table;
}

class Crc32c {
 public:
  void Add(char byte) {
    static constexpr std::array<uint32_t, 256> kTable = Crc32cTable();
    state_ = kTable[(state_ ^ static_cast<uint8_t>(byte)) & 0xff] ^ (state_ >> 8);
  }
  uint32_t Masked() const { return ((~state_ >> 15) | (~state_ << 17)) + 0xa282ead8u; }

 private:
  uint32_t state_ = ~uint32_t{0};
};

uint32_t MaskedCrc32c(std::string_view bytes) {
  Crc32c crc;
  for (const char byte : bytes) crc.Add(byte);
  return crc.Masked();
}

struct Fragment {
  uint8_t type = 0;
  uint64_t end = 0;
};

// By its header alone.
std::optional<Fragment> HeaderAt(std::string_view log, uint64_t at) {
  const uint64_t in_block = at % kWalBlockBytes;
  if (in_block + kWalHeaderBytes > kWalBlockBytes || at + kWalHeaderBytes > log.size()) return std::nullopt;
  const auto byte = [&](uint64_t i) { return static_cast<uint8_t>(log[at + i]); };
  const uint64_t length = byte(4) | uint64_t{byte(5)} << 8;
  if (byte(6) < kFull || byte(6) > kLast) return std::nullopt;
  if (in_block + kWalHeaderBytes + length > kWalBlockBytes) return std::nullopt;
  return Fragment{byte(6), at + kWalHeaderBytes + length};
}

// A whole one.
std::optional<Fragment> FragmentAt(std::string_view log, uint64_t at) {
  const std::optional<Fragment> found = HeaderAt(log, at);
  if (!found || found->end > log.size()) return std::nullopt;
  if (MaskedCrc32c(log.substr(at + 6, found->end - at - 6)) != LoadLittle32(log.data() + at))
    return std::nullopt;
  return found;
}

// The end of a block has no room for a header.
uint64_t SkipTrailer(uint64_t at) {
  const uint64_t left = kWalBlockBytes - at % kWalBlockBytes;
  return left < kWalHeaderBytes ? at + left : at;
}

bool AllZero(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](char byte) { return byte == '\0'; });
}

uint64_t EndOfWholeRecords(std::string_view log) {
  return VisitWholeRecords(log, [](std::string_view /*record*/) {});
}

// Returns where the first unreadable fragment of the record at `from` begins.
uint64_t FirstBadFragment(std::string_view log, uint64_t from) {
  for (uint8_t expected = kFirst;; expected = kMiddle) {
    const std::optional<Fragment> fragment = FragmentAt(log, from);
    if (!fragment || fragment->type != expected) return from;
    from = SkipTrailer(fragment->end);
  }
}

// True if the header at `at` touches a sector in which all bytes from the header on are zeros.
bool HeaderLacksASector(std::string_view log, uint64_t at) {
  const uint64_t next = (at / kSectorBytes + 1) * kSectorBytes;
  if (at < log.size() && AllZero(log.substr(at, next - at))) return true;
  return next < std::min<uint64_t>(at + kWalHeaderBytes, log.size()) &&
         AllZero(log.substr(next, kSectorBytes));
}

// True if the file ends inside the fragment at `at`, and the fragment's length is not merely damaged.
bool EndsInside(std::string_view log, uint64_t at) {
  if (at + kWalHeaderBytes > log.size()) return true;
  const std::optional<Fragment> header = HeaderAt(log, at);
  if (!header || header->end <= log.size()) return false;
  const uint32_t checksum = LoadLittle32(log.data() + at);
  Crc32c crc;
  for (uint64_t i = at + kWalHeaderBytes - 1; i < log.size(); ++i) {
    crc.Add(log[i]);
    if (crc.Masked() == checksum) return false;  // The fragment is whole, with another length.
    // A client's value may look like a fragment, so only one that ends the file counts.
    const std::optional<Fragment> later = HeaderAt(log, i);
    if (later && later->end == log.size() && FragmentAt(log, i)) return false;
  }
  return true;
}

// Returns where the record at `from` ends, if the header of its last fragment still says so.
std::optional<uint64_t> EndOfRecord(std::string_view log, uint64_t from) {
  const uint64_t bad = FirstBadFragment(log, from);
  const std::optional<Fragment> header = HeaderAt(log, bad);
  if (!header || header->type != (bad == from ? kFull : kLast) || HeaderLacksASector(log, bad)) {
    return std::nullopt;
  }
  return header->end;
}

// Whether a record begins somewhere behind `from`, or anything stands behind the end of the one there.
bool AnotherFollows(std::string_view log, uint64_t from) {
  const std::optional<uint64_t> end = EndOfRecord(log, from);
  if (end && *end < log.size() && !AllZero(log.substr(*end))) return true;
  for (uint64_t at = from + 1; at + kWalHeaderBytes <= log.size(); ++at) {
    const std::optional<Fragment> fragment = FragmentAt(log, at);
    if (!fragment) continue;
    if (fragment->type == kFull || fragment->type == kFirst) return true;
    if (fragment->type == kLast && !AllZero(log.substr(fragment->end))) return true;
  }
  return false;
}

// Fewer than `min_zeros` prove nothing, unless there is no more.
bool LacksASector(std::string_view log, uint64_t from, uint64_t min_zeros) {
  uint64_t end = log.size();
  if (const std::optional<Fragment> header = HeaderAt(log, from); header && header->type == kFull) {
    end = std::min(end, header->end);
  }
  for (uint64_t at = from; at < end;) {
    const uint64_t next = std::min(end, (at / kSectorBytes + 1) * kSectorBytes);
    const bool enough = next - at >= std::min(min_zeros, end - from);
    if (enough && AllZero(log.substr(at, next - at))) return true;
    at = next;
  }
  return false;
}

// ext4 can store a file's new size before its last data. The zeros then count, however few they are.
bool LacksTheLastSector(std::string_view log, uint64_t from) {
  const uint64_t last = (log.size() - 1) / kSectorBytes * kSectorBytes;
  return last > from && AllZero(log.substr(last));
}

// True if the `whole` records are followed by one record with zeroed sectors, and by nothing else.
bool HasTornSectors(std::string_view log, uint64_t whole, uint64_t min_zeros) {
  const uint64_t torn = SkipTrailer(whole);
  if (torn >= log.size()) return false;
  const bool zeros = LacksASector(log, torn, min_zeros) || LacksTheLastSector(log, torn) ||
                     HeaderLacksASector(log, FirstBadFragment(log, torn));
  return zeros && !AnotherFollows(log, torn);
}

// True if the batch in the record at `from` shows damage. The header of the fragment at `bad` must agree with
// it.
bool BatchShowsDamage(std::string_view wal, uint64_t from, uint64_t bad) {
  if (bad + kWalHeaderBytes > wal.size() || HeaderLacksASector(wal, bad)) return false;
  const BatchShape batch = ReadBatchShape(wal, from);
  if (batch.kind != BatchShape::Kind::kWhole) return batch.kind == BatchShape::Kind::kMalformed;
  const uint64_t end = std::min(batch.end, (bad / kWalBlockBytes + 1) * kWalBlockBytes);
  const bool is_last = end == batch.end;
  const uint8_t type = bad == from ? (is_last ? kFull : kFirst) : (is_last ? kLast : kMiddle);
  const std::optional<Fragment> header = HeaderAt(wal, bad);
  return !header || header->end != end || header->type != type;
}

bool IsDamagedWithoutReserve(std::string_view wal, uint64_t whole, uint64_t bad) {
  const uint64_t next = SkipTrailer(whole);
  if (BatchShowsDamage(wal, next, bad)) return true;
  if (EndsInside(wal, bad)) return false;
  // Even zeros after the record prove that another write began, so the record had been synced.
  std::optional<uint64_t> end = EndOfRecord(wal, next);
  // Only its batch says where a record of several blocks ends.
  if (!end && !HeaderLacksASector(wal, next)) {
    const BatchShape batch = ReadBatchShape(wal, next);
    if (batch.kind == BatchShape::Kind::kWhole) end = batch.end;
  }
  return (end && *end < wal.size()) || !HasTornSectors(wal, whole, kWalZeros);
}

// In `wal`, the unused sectors are zeros. The first of them begins at `unused`.
bool IsDamagedInReserve(std::string_view wal, uint64_t whole, uint64_t bad, uint64_t unused) {
  const uint64_t next = SkipTrailer(whole);
  // The write did not reach the zeros behind the previous record.
  if (bad == next && HeaderLacksASector(wal, next)) return AnotherFollows(wal, next);
  if (unused <= bad) return AnotherFollows(wal, bad);
  const std::optional<Fragment> header = HeaderAt(wal, bad);
  if (!header || header->end <= unused || BatchShowsDamage(wal, next, bad)) return true;
  // A client's value may look like a record, so the search leaves out what precedes the unused sector.
  if (const std::optional<uint64_t> end = EndOfRecord(wal, next))
    return *end < wal.size() && !AllZero(wal.substr(*end));
  return AnotherFollows(wal, unused);
}

WalEnd JudgeEndInReserve(std::string wal, uint64_t whole, uint64_t bad, uint64_t unused) {
  for (uint64_t at = unused; at < wal.size(); at += kSectorBytes) {
    if (IsUnusedSector(std::string_view(wal).substr(at, kSectorBytes)))
      wal.replace(at, kSectorBytes, kSectorBytes, '\0');
  }
  const size_t last = wal.find_last_not_of('\0');
  if (last != std::string::npos && last >= whole)
    return {IsDamagedInReserve(wal, whole, bad, unused), last + 1 - whole, /*needs_cut=*/true};
  // A record that ends in zeros is whole without its last sector. The sector's mark then follows it closely.
  if (unused < whole) return {false, unused + kSectorBytes - whole, /*needs_cut=*/true};
  return {.torn_bytes = unused > EndOfPadding(whole) ? unused - whole : 0};
}

TornFile CutAt(const LogFile& file, uint64_t whole) {
  return {file.path, whole, file.content.size() - whole};
}

}  // namespace

bool TornFile::SpansBlocks() const {
  return whole_bytes / kWalBlockBytes != (whole_bytes + torn_bytes - 1) / kWalBlockBytes;
}

absl::StatusOr<LogFile> ReadLogFile(rocksdb::Env* env, std::string path) {
  LogFile file{std::move(path), {}};
  const rocksdb::Status status = rocksdb::ReadFileToString(env, file.path, &file.content);
  if (!status.ok()) return FromFailedOpen(status, absl::StrCat("reading ", file.path));
  return file;
}

absl::StatusOr<LogFile> ReadManifest(rocksdb::Env* env, const std::string& directory) {
  absl::StatusOr<LogFile> current = ReadLogFile(env, directory + "/CURRENT");
  if (!current.ok()) return current.status();
  std::string& name = current->content;
  if (!name.starts_with("MANIFEST-") || !name.ends_with('\n') ||
      name.find_first_not_of("0123456789", name.find('-') + 1) != name.size() - 1) {
    return absl::DataLossError(absl::StrCat(directory, "/CURRENT names no list of files"));
  }
  name.pop_back();
  return ReadLogFile(env, absl::StrCat(directory, "/", name));
}

absl::StatusOr<std::map<uint64_t, std::string>> ListWals(rocksdb::Env* env, const std::string& directory) {
  std::vector<std::string> names;
  if (rocksdb::Status status = env->GetChildren(directory, &names); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("listing ", directory));
  }
  std::map<uint64_t, std::string> wals;
  for (const std::string& name : names) {
    absl::string_view digits = name;
    uint64_t number = 0;
    if (absl::ConsumeSuffix(&digits, ".log") && absl::SimpleAtoi(digits, &number)) {
      wals[number] = absl::StrCat(directory, "/", name);
    }
  }
  return wals;
}

uint64_t VisitWholeRecords(std::string_view log, absl::FunctionRef<void(std::string_view record)> visit) {
  uint64_t whole = 0;
  bool inside = false;
  std::string record;
  for (uint64_t at = 0;;) {
    at = SkipTrailer(at);
    const std::optional<Fragment> fragment = FragmentAt(log, at);
    if (!fragment) return whole;
    const bool begins = fragment->type == kFull || fragment->type == kFirst;
    if (begins == inside) return whole;
    inside = fragment->type == kFirst || fragment->type == kMiddle;
    if (begins) record.clear();
    record.append(log.substr(at + kWalHeaderBytes, fragment->end - at - kWalHeaderBytes));
    at = fragment->end;
    if (inside) continue;
    visit(record);
    whole = at;
  }
}

WalEnd JudgeWalEnd(std::string_view wal, uint64_t whole) {
  const uint64_t next = SkipTrailer(whole);
  const uint64_t bad = FirstBadFragment(wal, next);
  // A client's value may look like the reserve, so fragments with a correct checksum are left out.
  for (uint64_t at = (bad == next ? whole : bad) / kSectorBytes * kSectorBytes; at < wal.size();
       at += kSectorBytes) {
    if (IsUnusedSector(wal.substr(at, kSectorBytes)))
      return JudgeEndInReserve(std::string(wal), whole, bad, at);
  }
  // RocksDB accepts a file that ends inside a record.
  return {IsDamagedWithoutReserve(wal, whole, bad), wal.size() - whole,
          HasTornSectors(wal, whole, kWalZeros)};
}

absl::StatusOr<std::optional<TornFile>> FindTornWal(rocksdb::Env* env, const std::string& directory) {
  const absl::StatusOr<std::map<uint64_t, std::string>> wals = ListWals(env, directory);
  if (!wals.ok()) return wals.status();
  for (auto newest = wals->rbegin(); newest != wals->rend(); ++newest) {
    const absl::StatusOr<LogFile> wal = ReadLogFile(env, newest->second);
    if (!wal.ok()) return wal.status();
    if (wal->content.empty()) continue;
    const uint64_t whole = EndOfWholeRecords(wal->content);
    const WalEnd end = JudgeWalEnd(wal->content, whole);
    if (end.damaged || !end.needs_cut) break;
    return TornFile{wal->path, whole, end.torn_bytes};
  }
  return std::nullopt;
}

absl::StatusOr<std::optional<TornFile>> FindTornManifest(rocksdb::Env* env, const std::string& directory) {
  const absl::StatusOr<LogFile> manifest = ReadManifest(env, directory);
  if (!manifest.ok()) return manifest.status();
  const uint64_t whole = EndOfWholeRecords(manifest->content);
  if (whole == 0 || !HasTornSectors(manifest->content, whole, kManifestZeros)) return std::nullopt;
  return CutAt(*manifest, whole);
}

absl::StatusOr<std::optional<TornFile>> FindDamagedManifest(rocksdb::Env* env, const std::string& directory) {
  const absl::StatusOr<LogFile> manifest = ReadManifest(env, directory);
  if (!manifest.ok()) return manifest.status();
  const uint64_t whole = EndOfWholeRecords(manifest->content);
  if (whole == 0 || whole == manifest->content.size()) return std::nullopt;
  return CutAt(*manifest, whole);
}

absl::Status CutTorn(rocksdb::Env* env, const TornFile& torn) {
  // Not all file systems below RocksDB can make a file shorter.
  const std::string whole = torn.path + ".whole";
  const absl::StatusOr<LogFile> file = ReadLogFile(env, torn.path);
  if (!file.ok()) return file.status();
  rocksdb::Status status = rocksdb::WriteStringToFile(
      env, rocksdb::Slice(file->content.data(), torn.whole_bytes), whole, /*should_sync=*/true);
  if (status.ok()) status = env->RenameFile(whole, torn.path);
  if (!status.ok()) return FromRocksDb(status, absl::StrCat("cutting the torn end off ", torn.path));
  return SyncDirectory(env, torn.path.substr(0, torn.path.rfind('/')));
}

}  // namespace cairn::storage
