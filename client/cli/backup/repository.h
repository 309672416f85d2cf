// The repository of a backup's copies. This class decides when to create it, and whether a copy in it can be
// restored. Empty files in the backup's folder remember that it has had a copy, and that it was damaged.
//
// DATA_LOSS always means that the repository is gone or cannot be read, although its storage answers.
//
// Thread safety: none; all calls block.
#ifndef CAIRN_CLIENT_CLI_BACKUP_REPOSITORY_H_
#define CAIRN_CLIENT_CLI_BACKUP_REPOSITORY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/cli/backup/copies.h"
#include "client/cli/backup/restic.h"
#include "client/terminal/session.h"
#include "common/held_directory.h"

namespace cairn::client {

// What the cluster knows of a repository.
struct RepositoryPast {
  absl::Status answer;  // The next two fields count only if this is OK.
  bool had_copy = false;
  bool is_damaged = false;
  uint64_t id = 0;  // for `cairn backup end`
};

class CopyRepository {
 public:
  // The references outlive this object.
  CopyRepository(Session& session, const Restic& restic) : session_(session), restic_(restic) {}

  // Comes first in each round, and lists the copies. Creates an absent repository only if neither the
  // backup's folder nor the cluster knows of a copy.
  absl::Status Open(const HeldDirectory& folder, const RepositoryPast& past);
  absl::Status List();
  const std::vector<BackupCopy>& copies() const { return copies_; }

  // restic does not upload again what its index lists, so a new copy inherits every loss in the storage. This
  // checks that the files of all copies exist. With `reads_data`, it also downloads all of `copy`.
  absl::Status Verify(const BackupCopy& copy, bool reads_data);
  // Returns `failure`, or DATA_LOSS if a damage explains it.
  absl::Status ExplainFailedUpload(absl::Status failure);
  // True if a damage was found, and Verify has not read all data without an error since.
  bool was_damaged() const;

 private:
  absl::Status Create(const RepositoryPast& past);
  absl::Status JudgeFailedRead(const char* result, const absl::Status& failure);
  void SetMark(const std::string& path);

  Session& session_;
  const Restic& restic_;
  HeldDirectory folder_;  // The two marks lie in it.
  std::string copied_mark_;
  std::string damaged_mark_;
  bool is_damaged_ = false;         // by the cluster's record
  std::vector<BackupCopy> copies_;  // as last listed
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_BACKUP_REPOSITORY_H_
