// Reads from a RocksDB MANIFEST which write-ahead logs (WALs) the database needs.
//
// RocksDB has no call for this. Its option track_and_verify_wals_in_manifest would write records at which
// Debian's 7.8 fails an assertion when it opens read-only without that option, as earlier releases do.
//
// Thread safety: a pure function.
#ifndef CAIRN_STORAGE_DISK_WAL_NEEDS_H_
#define CAIRN_STORAGE_DISK_WAL_NEEDS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

namespace cairn::storage {

struct WalNeeds {
  uint64_t oldest = 0;              // WALs with lower numbers are obsolete.
  std::set<uint64_t> numbers;       // the nonzero WAL numbers in the MANIFEST, from `oldest` on
  uint64_t default_family_wal = 0;  // The family `default` needs no WAL with a lower number.
  uint64_t last_sequence = 0;       // of the newest write in a table
};

// Uses the records before the first torn or damaged one. Returns nullopt for a field of an unknown RocksDB.
std::optional<WalNeeds> ReadWalNeeds(std::string_view manifest);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_WAL_NEEDS_H_
