#include "storage/disk/rocksdb_util.h"

#include <cstdarg>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/held_directory.h"
#include "rocksdb/perf_level.h"
#include "storage/disk/gradual_delete.h"

namespace cairn::storage {
namespace {

// In place of RocksDB's own log in the database's directory: Debian's build ends the process when a line
// cannot be written to a full disk. What matters comes back as a status.
class NoLog : public rocksdb::Logger {
 public:
  NoLog() : rocksdb::Logger(rocksdb::InfoLogLevel::FATAL_LEVEL) {}
  using rocksdb::Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

}  // namespace

absl::Status FromRocksDb(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return absl::OkStatus();
  const std::string message = WithRealPaths(absl::StrCat(ToAbsl(doing), ": ", status.ToString()));
  if (status.IsNotFound()) return absl::NotFoundError(message);
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(message);
  if (status.IsIncomplete() || status.IsBusy() || status.IsTimedOut() || status.IsTryAgain()) {
    return absl::UnavailableError(message);
  }
  if (status.IsCorruption()) return absl::DataLossError(message);
  return absl::InternalError(message);
}

absl::Status FromFailedOpen(const rocksdb::Status& status, std::string_view doing) {
  absl::Status error = FromRocksDb(status, doing);
  if (status.IsPathNotFound() || status.IsInvalidArgument()) return absl::DataLossError(error.message());
  return error;
}

rocksdb::DBOptions CommonDbOptions(rocksdb::Env* env) {
  rocksdb::DBOptions options;
  options.env = env != nullptr ? env : DefaultEnv();
  // A sync that failed may have lost what it should have written although the next one succeeds: no second
  // try.
  options.max_bgerror_resume_count = 0;
  // One thread writes; without these RocksDB pays for synchronising many.
  options.allow_concurrent_memtable_write = false;
  options.enable_write_thread_adaptive_yield = false;
  options.max_background_jobs = 2;
  // RocksDB would start one thread for the compactions of both databases: the log's tables, which only have
  // to be moved, must not wait for the state's.
  options.env->IncBackgroundThreadsIfNeeded(2, rocksdb::Env::Priority::LOW);
  // The same holds for flushes, because those of the state pause for their rate limit.
  options.env->IncBackgroundThreadsIfNeeded(2, rocksdb::Env::Priority::HIGH);
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.skip_stats_update_on_db_open = true;
  options.info_log = std::make_shared<NoLog>();
  // Background writes reach the disk evenly instead of in one burst: where a journal orders them (ext4),
  // whoever syncs waits for what has been begun.
  options.bytes_per_sync = 256 << 10;
  return options;
}

void SkipPerfCounters() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

rocksdb::BlockBasedTableOptions CommonTableOptions() {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearch;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinarySearch;
  return table;
}

rocksdb::ReadOptions ScanOptions() {
  rocksdb::ReadOptions read;
  // cairn never writes range deletions: every read would have to step over them until they are compacted.
  read.ignore_range_deletions = true;
  return read;
}

absl::Status StampFormat(rocksdb::DB* db, const rocksdb::WriteOptions& options, uint32_t format) {
  return FromRocksDb(db->Put(options, ToSlice(kFormatKey), absl::StrCat(format)), "writing the format stamp");
}

absl::Status CheckFormat(rocksdb::DB* db, std::string_view path, uint32_t newest_known) {
  std::string text;
  rocksdb::Status read = db->Get(rocksdb::ReadOptions(), ToSlice(kFormatKey), &text);
  if (!read.ok() && !read.IsNotFound()) return FromRocksDb(read, "reading the format stamp");
  uint32_t format = 0;
  if (!absl::SimpleAtoi(text, &format) || format == 0) {
    return absl::DataLossError(absl::StrCat(WithRealPaths(ToAbsl(path)),
                                            ": the database has no valid format stamp (found \"", text,
                                            "\"): it is damaged or not cairn's; replace this member (cairn "
                                            "member replace)"));
  }
  if (format > newest_known) return NewerFormatError(path, format, newest_known);
  return absl::OkStatus();
}

absl::Status SyncDirectory(rocksdb::Env* env, const std::string& path) {
  std::unique_ptr<rocksdb::Directory> directory;
  rocksdb::Status status = env->NewDirectory(path, &directory);
  if (status.ok()) status = directory->Fsync();
  return FromRocksDb(status, absl::StrCat("syncing ", path));
}

absl::Status NewerFormatError(std::string_view path, uint64_t found, uint64_t newest_known) {
  return absl::FailedPreconditionError(
      absl::StrCat(WithRealPaths(ToAbsl(path)), " was written by a newer version: format ", found,
                   ", this cairnd reads up to ", newest_known, ": start the newer cairnd on it"));
}

}  // namespace cairn::storage
