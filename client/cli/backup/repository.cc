#include "client/cli/backup/repository.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "client/durable_file.h"
#include "client/terminal/text.h"
#include "common/file.h"

namespace cairn::client {
namespace {

std::string RepositoryMark(const std::string& folder, const char* kind, const std::string& repository) {
  // A further slash or dot in the name must not make it a new repository.
  const std::string name = std::filesystem::path(repository + "/").lexically_normal();
  return absl::StrCat(folder, "/", kind, "-", FormatId(XXH3_64bits(name.data(), name.size())));
}

bool HasRepositoryMark(const std::string& path) { return access(path.c_str(), F_OK) == 0 || errno != ENOENT; }

// Bypasses the cache, which a restore will not have. Takes no lock, so that a restore can run meanwhile.
absl::Status ReadWith(const Restic& restic, std::vector<std::string> arguments) {
  arguments.insert(arguments.end(), {"--no-cache", "--no-lock"});
  return restic.Try(arguments);
}

}  // namespace

bool CopyRepository::was_damaged() const { return is_damaged_ || HasRepositoryMark(damaged_mark_); }

// The cluster has a second record, so a failure here does not stop the copy.
void CopyRepository::SetMark(const std::string& path) {
  if (HasRepositoryMark(path)) return;
  const FileDescriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.valid() && SyncDirectoryOf(path)) return;
  const int error = errno;
  session_.Note(std::string(absl::ErrnoToStatus(error, "cannot create " + WithRealPaths(path)).message()));
}

absl::Status CopyRepository::List() {
  const absl::StatusOr<std::string> printed = restic_.Read({"snapshots", "--json", "--no-lock"});
  if (!printed.ok()) return printed.status();
  absl::StatusOr<std::vector<BackupCopy>> copies = ParseCopies(*printed);
  if (!copies.ok()) return copies.status();
  copies_ = *std::move(copies);
  if (!copies_.empty()) SetMark(copied_mark_);
  return absl::OkStatus();
}

absl::Status CopyRepository::Open(const HeldDirectory& folder, const RepositoryPast& past) {
  folder_ = folder;
  copied_mark_ = RepositoryMark(folder.path(), "copied", restic_.repository());
  damaged_mark_ = RepositoryMark(folder.path(), "damaged", restic_.repository());
  is_damaged_ = past.is_damaged;
  if (absl::Status listed = List(); !listed.ok())
    return !absl::IsCancelled(listed) && restic_.SeemsAbsent(listed) ? Create(past) : listed;
  if (copies_.empty() && (past.had_copy || HasRepositoryMark(copied_mark_)))
    session_.Note(Printable(restic_.repository()) + " no longer has any of its earlier copies");
  // This removes only the locks of processes that have died. A storage may forbid that.
  if (const absl::Status unlocked = restic_.Try({"unlock"}); !unlocked.ok())
    session_.Note(Printable(std::string(unlocked.message())));
  return absl::OkStatus();
}

absl::Status CopyRepository::Create(const RepositoryPast& past) {
  const std::string& name = restic_.repository();
  // A repository that has lost only its config still has keys. An interrupted `restic init` leaves none.
  std::error_code error;
  const bool has_keys = name.starts_with('/') && !std::filesystem::is_empty(name + "/keys", error) && !error;
  const bool is_certain = has_keys || !copies_.empty() || HasRepositoryMark(copied_mark_);
  if (is_certain || past.had_copy) {
    return absl::DataLossError(absl::StrCat(
        "the repository ", name,
        " was in use, and is gone. Mount its share, or put its files back. If its copies are lost for good, "
        "set RESTIC_REPOSITORY to a new place",
        is_certain ? "" : ". Only if it has never had a copy, run cairn backup end " + FormatId(past.id)));
  }
  if (!past.answer.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        name, " has no repository, and the cluster cannot tell whether it had one: ", past.answer.message(),
        ". Mend the connection, or run restic init if you are sure that this place is new"));
  }
  if (absl::Status created = restic_.Try({"init"}); !created.ok()) return created;
  session_.Note(absl::StrCat("created the repository ", Printable(name),
                             "; keep its password at another site, because no copy opens without it"));
  return absl::OkStatus();
}

absl::Status CopyRepository::Verify(const BackupCopy& copy, bool reads_data) {
  absl::Status status = ReadWith(restic_, {"check"});
  if (status.ok() && was_damaged()) {
    // Read everything. The damaged file may have left the folder since, while older copies still need it.
    status = ReadWith(restic_, {"check", "--read-data"});
  } else if (status.ok() && reads_data) {
    status = ReadWith(restic_, {"dump", copy.id, "/"});
  }
  if (!status.ok()) return JudgeFailedRead("the copy is uploaded, but it may not restore", status);
  unlink(damaged_mark_.c_str());
  return status;
}

absl::Status CopyRepository::ExplainFailedUpload(absl::Status failure) {
  const absl::Status checked = ReadWith(restic_, {"check"});
  if (checked.ok()) return failure;
  return JudgeFailedRead("the upload has failed, and the last copy may not restore", checked);
}

absl::Status CopyRepository::JudgeFailedRead(const char* result, const absl::Status& failure) {
  if (absl::IsCancelled(failure)) return failure;
  const std::string text = absl::StrCat(result, ": ", failure.message());
  // Neither an interrupted restic nor a storage that has stopped answering proves a damage.
  if (Restic::WasInterrupted(failure) || !ReadWith(restic_, {"cat", "config"}).ok())
    return absl::InternalError(text);
  SetMark(damaged_mark_);
  return absl::DataLossError(
      text +
      ". Run restic check --read-data. If it finds a damage, older copies may share it: set "
      "RESTIC_REPOSITORY to a "
      "new place, and find out what changes the storage's files, such as a rule that lets objects expire");
}

}  // namespace cairn::client
