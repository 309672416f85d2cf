#include "storage/disk/table_choice.h"

#include <algorithm>

namespace cairn::storage {
namespace {

// A step needs free space for its output, and RocksDB's own compactions wait for it.
constexpr uint64_t kCompactionStepBytes = 256 << 20;

bool IsToRewrite(const rocksdb::SstFileMetaData& table, const TableRange& range) {
  return table.file_number <= range.newest_table && table.largestkey >= range.begin &&
         (range.end.empty() || table.smallestkey < range.end);
}

// CompactFiles adds all older tables of level 0 to its input, and then every table between their keys. Old
// deletions and new events would span the whole state, so tables outside the range get a step of their own.
std::vector<std::string> ChooseFromLevel0(const std::vector<rocksdb::SstFileMetaData>& newest_first,
                                          const TableRange& range) {
  std::vector<std::string> names;
  const auto wanted = [&range](const rocksdb::SstFileMetaData& table) { return IsToRewrite(table, range); };
  if (std::none_of(newest_first.begin(), newest_first.end(), wanted)) return names;
  for (auto table = newest_first.rbegin(); table != newest_first.rend(); ++table) {
    if (wanted(*table) != wanted(newest_first.back())) break;
    names.push_back(table->name);
  }
  return names;
}

std::vector<std::string> ChooseFromSortedLevel(const std::vector<rocksdb::SstFileMetaData>& tables,
                                               const TableRange& range) {
  std::vector<std::string> names;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : tables) {
    if (names.empty() && !IsToRewrite(table, range)) continue;
    if (!IsToRewrite(table, range) || bytes >= kCompactionStepBytes) break;
    names.push_back(table.name);
    bytes += table.size;
  }
  return names;
}

}  // namespace

uint64_t NewestTable(const rocksdb::ColumnFamilyMetaData& tables) {
  uint64_t newest = 0;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) newest = std::max(newest, table.file_number);
  }
  return newest;
}

TableChoice ChooseTables(const rocksdb::ColumnFamilyMetaData& tables, const TableRange& range) {
  TableChoice choice;
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    // Deletions are dropped only on the deepest level in use. That is level 6 with RocksDB 9's dynamic
    // levels.
    if (!level.files.empty()) choice.output_level = std::max(choice.output_level, level.level);
    if (!choice.names.empty()) continue;
    choice.names =
        level.level == 0 ? ChooseFromLevel0(level.files, range) : ChooseFromSortedLevel(level.files, range);
  }
  return choice;
}

}  // namespace cairn::storage
