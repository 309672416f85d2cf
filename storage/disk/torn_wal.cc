#include "storage/disk/torn_wal.h"

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

// RocksDB's format of write-ahead logs: blocks of fragments, none across two blocks; of a fragment the masked
// checksum (of type and payload), the payload's length, the type.
constexpr uint64_t kBlockBytes = 32 << 10;
constexpr uint64_t kHeaderBytes = 7;
constexpr uint64_t kSectorBytes = 512;
enum Type : uint8_t { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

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

uint32_t MaskedCrc32c(std::string_view bytes) {
  static constexpr std::array<uint32_t, 256> kTable = Crc32cTable();
  uint32_t crc = ~uint32_t{0};
  for (const char byte : bytes) crc = kTable[(crc ^ static_cast<uint8_t>(byte)) & 0xff] ^ (crc >> 8);
  crc = ~crc;
  return ((crc >> 15) | (crc << 17)) + 0xa282ead8u;
}

struct Fragment {
  uint8_t type = 0;
  uint64_t end = 0;
};

// By its header alone.
std::optional<Fragment> HeaderAt(std::string_view log, uint64_t at) {
  const uint64_t in_block = at % kBlockBytes;
  if (in_block + kHeaderBytes > kBlockBytes || at + kHeaderBytes > log.size()) return std::nullopt;
  const auto byte = [&](uint64_t i) { return static_cast<uint8_t>(log[at + i]); };
  const uint64_t length = byte(4) | uint64_t{byte(5)} << 8;
  if (byte(6) < kFull || byte(6) > kLast) return std::nullopt;
  if (in_block + kHeaderBytes + length > kBlockBytes) return std::nullopt;
  return Fragment{byte(6), at + kHeaderBytes + length};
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
  const uint64_t left = kBlockBytes - at % kBlockBytes;
  return left < kHeaderBytes ? at + left : at;
}

bool AllZero(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](char byte) { return byte == '\0'; });
}

uint64_t EndOfWholeRecords(std::string_view log) {
  uint64_t whole = 0;
  bool inside = false;
  for (uint64_t at = 0;;) {
    at = SkipTrailer(at);
    const std::optional<Fragment> fragment = FragmentAt(log, at);
    if (!fragment) return whole;
    const bool begins = fragment->type == kFull || fragment->type == kFirst;
    if (begins == inside) return whole;
    inside = fragment->type == kFirst || fragment->type == kMiddle;
    at = fragment->end;
    if (!inside) whole = at;
  }
}

// Whether a record begins somewhere behind `from`, or anything stands behind the end of the one there.
bool AnotherFollows(std::string_view log, uint64_t from) {
  const std::optional<Fragment> header = HeaderAt(log, from);
  if (header && header->type == kFull && header->end < log.size() && !AllZero(log.substr(header->end))) {
    return true;
  }
  for (uint64_t at = from + 1; at + kHeaderBytes <= log.size(); ++at) {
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

absl::StatusOr<std::string> Read(rocksdb::Env* env, const std::string& path) {
  std::string content;
  const rocksdb::Status status = rocksdb::ReadFileToString(env, path, &content);
  if (!status.ok()) return FromRocksDb(status, absl::StrCat("reading ", path));
  return content;
}

TornFile CutAt(std::string path, uint64_t whole, uint64_t size) {
  return {std::move(path), whole, size - whole};
}

// The one that CURRENT names.
absl::StatusOr<std::string> ManifestPath(rocksdb::Env* env, const std::string& directory) {
  absl::StatusOr<std::string> name = Read(env, directory + "/CURRENT");
  if (!name.ok()) return name.status();
  if (!name->starts_with("MANIFEST-") || !name->ends_with('\n')) {
    return absl::DataLossError(absl::StrCat(directory, "/CURRENT names no list of files"));
  }
  name->pop_back();
  return absl::StrCat(directory, "/", *name);
}

}  // namespace

std::optional<uint64_t> TornFrom(std::string_view log, uint64_t min_zeros) {
  const uint64_t whole = EndOfWholeRecords(log);
  const uint64_t torn = SkipTrailer(whole);
  if (torn >= log.size() || !LacksASector(log, torn, min_zeros) || AnotherFollows(log, torn)) {
    return std::nullopt;
  }
  return whole;
}

absl::StatusOr<std::optional<TornFile>> FindTornWal(rocksdb::Env* env, const std::string& directory) {
  std::vector<std::string> names;
  if (rocksdb::Status status = env->GetChildren(directory, &names); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("listing ", directory));
  }
  std::string newest;
  uint64_t newest_number = 0;
  for (const std::string& name : names) {
    absl::string_view digits = name;
    uint64_t number = 0;
    if (!absl::ConsumeSuffix(&digits, ".log") || !absl::SimpleAtoi(digits, &number)) continue;
    uint64_t bytes = 0;
    if (number < newest_number || !env->GetFileSize(directory + "/" + name, &bytes).ok() || bytes == 0)
      continue;
    newest = name;
    newest_number = number;
  }
  if (newest.empty()) return std::nullopt;
  std::string path = absl::StrCat(directory, "/", newest);
  const absl::StatusOr<std::string> log = Read(env, path);
  if (!log.ok()) return log.status();
  const std::optional<uint64_t> whole = TornFrom(*log);
  if (!whole) return std::nullopt;
  return CutAt(std::move(path), *whole, log->size());
}

absl::StatusOr<std::optional<TornFile>> FindTornManifest(rocksdb::Env* env, const std::string& directory) {
  absl::StatusOr<std::string> path = ManifestPath(env, directory);
  if (!path.ok()) return path.status();
  const absl::StatusOr<std::string> manifest = Read(env, *path);
  if (!manifest.ok()) return manifest.status();
  const std::optional<uint64_t> whole = TornFrom(*manifest, kManifestZeros);
  if (!whole || *whole == 0) return std::nullopt;
  return CutAt(*std::move(path), *whole, manifest->size());
}

absl::StatusOr<std::optional<TornFile>> FindDamagedManifest(rocksdb::Env* env, const std::string& directory) {
  absl::StatusOr<std::string> path = ManifestPath(env, directory);
  if (!path.ok()) return path.status();
  const absl::StatusOr<std::string> manifest = Read(env, *path);
  if (!manifest.ok()) return manifest.status();
  const uint64_t whole = EndOfWholeRecords(*manifest);
  if (whole == 0 || whole == manifest->size()) return std::nullopt;
  return CutAt(*std::move(path), whole, manifest->size());
}

absl::Status CutTorn(rocksdb::Env* env, const TornFile& torn) {
  // Not all file systems below RocksDB can make a file shorter.
  const std::string whole = torn.path + ".whole";
  const absl::StatusOr<std::string> content = Read(env, torn.path);
  if (!content.ok()) return content.status();
  rocksdb::Status status = rocksdb::WriteStringToFile(env, rocksdb::Slice(content->data(), torn.whole_bytes),
                                                      whole, /*should_sync=*/true);
  if (status.ok()) status = env->RenameFile(whole, torn.path);
  if (!status.ok()) return FromRocksDb(status, absl::StrCat("cutting the torn end off ", torn.path));
  return SyncDirectory(env, torn.path.substr(0, torn.path.rfind('/')));
}

}  // namespace cairn::storage
