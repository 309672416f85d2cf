// Turns a snapshot of etcd 3.4 to 3.7 into a state of cairn. Check reads the whole file and writes nothing,
// so a restore knows of every fault before it creates a directory.
//
// Thread safety: none; calls block.
// Ownership:     the file must outlive the import.
// Memory:        about 90 bytes for each key during a call; leases, users and roles between the calls.
#ifndef CAIRN_STORAGE_RECOVERY_ETCD_IMPORT_H_
#define CAIRN_STORAGE_RECOVERY_ETCD_IMPORT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/lease_table.h"
#include "storage/mvcc/store.h"
#include "storage/ports/level.h"
#include "storage/ports/state_engine.h"
#include "storage/recovery/bolt_reader.h"

namespace cairn::storage {

struct EtcdContents {
  Revision revision{1};
  Revision compact_revision;  // 0: never compacted
  uint64_t keys = 0;
  uint64_t leases = 0;
  uint64_t users = 0;
  uint64_t roles = 0;
  bool auth_enabled = false;
  std::string storage_version;  // empty before etcd 3.6
  // True if cairn wrote the file and etcd has not changed it. Services and configurations then come along.
  bool from_cairn = false;
  Level level = kNewestLevel;      // of the imported state
  std::set<uint64_t> secret_keys;  // NeededKeys::ids()
  std::vector<std::string> warnings;
};

class EtcdImport {
 public:
  // DATA_LOSS: the file is damaged. FAILED_PRECONDITION: a newer etcd or cairn wrote the file, or another
  // program.
  static absl::StatusOr<EtcdImport> Check(const BoltFile& file, const Progress& progress);

  const EtcdContents& contents() const { return contents_; }
  // Returns FAILED_PRECONDITION and names each lease, user and role that cairn cannot store.
  absl::Status CheckLimits(bool keep_auth) const;
  // Equal for equal files.
  uint64_t seed() const;

  // Fills an empty engine. CheckLimits must have passed. The state has no members yet, and is not flushed.
  // `write` hands a batch to the engine, and waits while the engine refuses it.
  using WriteBatch = std::function<absl::Status(StateBatch&)>;
  absl::Status Write(bool keep_auth, StateEngine* engine, const WriteBatch& write,
                     const Progress& progress) const;

 private:
  struct Row;
  class Events;

  explicit EtcdImport(const BoltFile& file) : file_(&file) {}
  absl::Status ReadMeta();
  absl::Status WarnOfCorruption();
  absl::Status CheckSeal();
  absl::Status ReadCairnRows();
  absl::Status ReadLeases();
  absl::Status ReadAuth();
  absl::Status AddUser(std::string_view name, std::string_view value, uint64_t auth_revision);
  absl::Status AddRole(std::string_view name, std::string_view value);
  absl::Status CheckEvents(const Progress& progress);
  absl::Status WarnOfOrphans();
  absl::Status WriteEvents(StateBatch* batch, const WriteBatch& write, const Progress& progress,
                           EventPosition* newest) const;

  const BoltFile* file_;
  EtcdContents contents_;
  LeaseTable leases_;
  std::set<int64_t> lent_;                        // by the id that etcd sees
  std::map<std::string, std::string> auth_rows_;  // of the family `meta`
  std::set<EventPosition> orphans_;               // live keys whose lease is not in the file
  std::vector<std::string> lease_offenders_;
  std::vector<std::string> auth_offenders_;
};

// The CRC-32C of all buckets, which `etcdutl snapshot status` shows.
absl::StatusOr<uint32_t> EtcdStatusHash(const BoltFile& file);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_ETCD_IMPORT_H_
