// Chooses the tables for each step of a manual compaction.
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_DISK_TABLE_CHOICE_H_
#define CAIRN_STORAGE_DISK_TABLE_CHOICE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rocksdb/metadata.h"

namespace cairn::storage {

// The tables to rewrite: those with keys in [begin, end) that existed when the compaction began.
struct TableRange {
  std::string_view begin;
  std::string_view end;  // empty: no limit
  uint64_t newest_table = 0;
};

struct TableChoice {
  std::vector<std::string> names;  // empty when the compaction is complete
  int output_level = 1;
  bool operator==(const TableChoice&) const = default;
};

// Returns the largest file number, or 0.
uint64_t NewestTable(const rocksdb::ColumnFamilyMetaData& tables);
// Returns the arguments of the next DB::CompactFiles, which adds the overlapping tables of deeper levels.
TableChoice ChooseTables(const rocksdb::ColumnFamilyMetaData& tables, const TableRange& range);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_TABLE_CHOICE_H_
