#include "storage/disk/wal_check.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/disk/torn_wal.h"
#include "storage/disk/wal_needs.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

// A record of a WAL begins with the sequence number of its first write (8) and the number of writes (4).
constexpr size_t kBatchHeaderBytes = 12;

struct ScannedWal {
  std::string path;
  uint64_t number = 0;
  uint64_t unfinished_bytes = 0;
  uint64_t first_sequence = 0;  // 0 if the file has no whole record
  uint64_t next_sequence = 0;
};

absl::StatusOr<ScannedWal> ScanWal(rocksdb::Env* env, uint64_t number, const std::string& path) {
  const absl::StatusOr<LogFile> file = ReadLogFile(env, path);
  if (!file.ok()) return file.status();
  ScannedWal wal{.path = path, .number = number};
  const uint64_t whole = VisitWholeRecords(file->content, [&wal](std::string_view record) {
    if (record.size() < kBatchHeaderBytes) return;  // RocksDB reports it.
    const char* header = &record.front();
    const uint64_t sequence = LoadLittle64(header);
    if (wal.first_sequence == 0) wal.first_sequence = sequence;
    wal.next_sequence = sequence + LoadLittle32(header + 8);
  });
  const WalEnd end = JudgeWalEnd(file->content, whole);
  if (end.damaged) {
    return absl::DataLossError(absl::StrCat(path, " is damaged in the record at byte ", whole));
  }
  wal.unfinished_bytes = end.torn_bytes;
  return wal;
}

// Each number in the MANIFEST needs a WAL of its own. A flush stores the WAL's number, and a start a lower
// one.
absl::Status CheckNoWalIsMissing(const std::vector<ScannedWal>& wals, const WalNeeds& needs,
                                 const std::string& manifest) {
  for (auto from = needs.numbers.begin(); from != needs.numbers.end(); ++from) {
    const bool newest = std::next(from) == needs.numbers.end();
    const uint64_t to = newest ? std::numeric_limits<uint64_t>::max() : *std::next(from);
    // A crash can leave the newest WAL empty. A full disk can leave any empty, but then flushes the family.
    const bool may_be_empty = newest || needs.default_family_wal >= to;
    const bool found = std::any_of(wals.begin(), wals.end(), [&](const ScannedWal& wal) {
      return wal.number >= *from && wal.number < to && (may_be_empty || wal.first_sequence != 0);
    });
    if (found) continue;
    return absl::DataLossError(absl::StrCat("the write-ahead log ", absl::Dec(*from, absl::kZeroPad6),
                                            ".log or its successor is missing or was emptied, or ", manifest,
                                            " is damaged"));
  }
  return absl::OkStatus();
}

// The first record must follow the tables, and each WAL the one before it.
absl::Status CheckNoWriteIsMissing(const std::vector<ScannedWal>& wals, const WalNeeds& needs,
                                   const std::string& manifest) {
  const ScannedWal* before = nullptr;
  for (const ScannedWal& wal : wals) {
    if (wal.first_sequence == 0) continue;
    const uint64_t expected = before == nullptr ? needs.last_sequence + 1 : before->next_sequence;
    // The recovery from a full disk flushes, and then spends one sequence number on an unlogged write.
    const uint64_t unlogged = before == nullptr || needs.default_family_wal >= wal.number ? 1 : 0;
    if (wal.first_sequence > expected + unlogged) {
      return absl::DataLossError(absl::StrCat("writes before ", wal.path,
                                              " are missing: ", before == nullptr ? manifest : before->path,
                                              " has lost its end, or a write-ahead log was removed"));
    }
    before = &wal;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<uint64_t> CheckWals(rocksdb::Env* env, const std::string& directory) {
  const absl::StatusOr<LogFile> manifest = ReadManifest(env, directory);
  if (!manifest.ok()) return manifest.status();
  const absl::StatusOr<std::map<uint64_t, std::string>> paths = ListWals(env, directory);
  if (!paths.ok()) return paths.status();
  const std::optional<WalNeeds> needs = ReadWalNeeds(manifest->content);
  std::vector<ScannedWal> wals;
  uint64_t unfinished_bytes = 0;
  for (const auto& [number, path] : *paths) {
    if (needs && number < needs->oldest) continue;  // Tables hold its writes, and RocksDB skips it.
    absl::StatusOr<ScannedWal> wal = ScanWal(env, number, path);
    if (!wal.ok()) return wal.status();
    unfinished_bytes += wal->unfinished_bytes;
    wals.push_back(*std::move(wal));
  }
  if (needs) {
    absl::Status status = CheckNoWalIsMissing(wals, *needs, manifest->path);
    if (status.ok()) status = CheckNoWriteIsMissing(wals, *needs, manifest->path);
    if (!status.ok()) return status;
  }
  if (wals.empty())
    return absl::DataLossError(absl::StrCat("the write-ahead log ", directory, "/*.log is missing"));
  return unfinished_bytes;
}

}  // namespace cairn::storage
