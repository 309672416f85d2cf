// A member's data directory: who may use it, whose it is, and where its parts lie.
//
//   <data-dir>/LOCK          held while a process uses the directory; holds its pid
//   <data-dir>/INITIALISING  only while the first start makes the rest; what it finds half made it makes anew
//   <data-dir>/identity      format, cluster, member, incarnation (docs/formats.md)
//   <data-dir>/OUTDATED      only when other members have refused the directory: why
//   <data-dir>/raft/         RocksDB: log, hard state, the name of the current state directory
//   <data-dir>/state.N/      the replicated state: db/ (RocksDB) and index/ (index checkpoints)
//   <data-dir>/restoring/    only while a restore makes the rest in it; the identity leaves it last
//
// All paths that a DataDir returns lead into the directory that it has opened (common/held_directory.h).
//
// Thread safety: none.
// Lifetime:      the lock is held while the DataDir lives (or until the process ends).
// Survives a crash: the identity, once Open has returned; it never changes afterwards, but by BeginAnew.
#ifndef CAIRN_STORAGE_DISK_DATA_DIR_H_
#define CAIRN_STORAGE_DISK_DATA_DIR_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/held_directory.h"
#include "raft/types.h"
#include "storage/disk/file_util.h"

namespace cairn::storage {

struct Identity {
  uint64_t cluster_id = 0;
  raft::NodeId member_id;
  uint64_t incarnation_id = 0;  // random, chosen when the directory is made

  bool operator==(const Identity&) const = default;
};

inline constexpr const char* kRestoringDirectory = "restoring";

// A restore into this directory has begun and has not come to its end.
bool IsRestoreIncomplete(const std::string& path);

// True if the directory holds the data of an etcd member, and none of cairn's.
bool HoldsEtcdData(const std::string& path);

// The identity of a directory that has been used before; nothing if it was not. Takes no lock and makes
// nothing. FAILED_PRECONDITION when a restore into it is incomplete.
absl::StatusOr<std::optional<Identity>> PeekIdentity(const std::string& path);

// Makes the directory if there is none. FAILED_PRECONDITION when a restore into it is incomplete.
absl::StatusOr<HeldDirectory> HoldDataDir(const std::string& path);

class DataDir {
 public:
  // Makes the directory (mode 0700) if there is none, locks it, and compares the identity it holds with
  // `expected` (whose incarnation id is used only for a new directory). FAILED_PRECONDITION, with the values
  // and the next step, when it is in use, was written by a newer version, belongs to another cluster or
  // member, or a restore into it is incomplete.
  static absl::StatusOr<std::unique_ptr<DataDir>> Open(const std::string& path, const Identity& expected);
  static absl::StatusOr<std::unique_ptr<DataDir>> Open(HeldDirectory directory, const Identity& expected);
  // Locks the directory of any member, and never makes one. NOT_FOUND: it holds no member's data.
  static absl::StatusOr<std::unique_ptr<DataDir>> OpenUsed(const std::string& path);

  const HeldDirectory& held() const { return held_; }
  const HeldDirectory& held_log() const { return log_; }  // not valid if raft/ is missing
  const std::string& path() const { return held_.path(); }
  const Identity& identity() const { return identity_; }
  // The first start has not been completed: the parts are to be made.
  bool is_new() const { return is_new_; }

  std::string raft_path() const { return log_.path(); }
  std::string state_path(const std::string& state_directory) const { return path() + "/" + state_directory; }

  // Returns the path of the file `identity` if another program has removed or changed it, or else nothing. A
  // copy of another directory over this one changes it. Any thread.
  std::string FindLostIdentity() const;

  // The cluster has refused this directory: it is an older copy of what the member ran on, or another one.
  // Durable on return.
  absl::Status MarkOutdated(const std::string& why) const;
  // FAILED_PRECONDITION with the reason, once that was said.
  absl::Status CheckOutdated() const;

  // All parts are durable: the next start refuses if one is missing.
  absl::Status FinishFirstStart();

  // The next Open finds the directory as before its first start, whoever's it is then. Only while nothing was
  // promised to anybody on it (MemberStorage::IsUnused).
  absl::Status BeginAnew() const;

  // Removes state directories other than `current`, and what a restore has left beside them: leftovers of a
  // switch or a restore that a crash cut short.
  absl::Status RemoveOtherStates(const std::string& current) const;

 private:
  DataDir(HeldDirectory held, FileDescriptor lock) : held_(std::move(held)), lock_(std::move(lock)) {}

  absl::Status LoadIdentity(const Identity& expected);
  absl::Status BeginFirstStart(const Identity& identity);
  absl::Status Compare(const Identity& expected) const;

  const HeldDirectory held_;
  const FileDescriptor lock_;
  HeldDirectory log_;
  Identity identity_;
  bool is_new_ = false;
};

// A part of a directory that has been used before is not there: why that ends the start.
absl::Status MissingPart(const std::string& path);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_DATA_DIR_H_
