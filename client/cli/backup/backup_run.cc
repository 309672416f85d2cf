#include "client/cli/backup/backup_run.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/error.h"
#include "common/held_directory.h"
#include "storage/disk/file_util.h"

namespace cairn::client {

absl::Duration SteadyTime() { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

// A clock that jumps ahead must not make every file look old.
absl::Time BackupRun::OldestKept() const {
  return std::min(absl::Now(), steady_origin_ + SteadyTime()) - keep_;
}

std::unique_ptr<Client> BackupRun::NewClient() const {
  return *session_.client().CreateWithSameLogin(session_.client().options());
}

void BackupRun::Note(const std::string& text) {
  const std::lock_guard lock(output_mutex_);
  session_.Note(WithRealPaths(text));
}

// A signal handler cannot wake a thread, so the thread looks at the flag.
bool BackupRun::Sleep(absl::Duration time) const {
  const absl::Duration end = SteadyTime() + time;
  while (!stopping() && SteadyTime() < end)
    absl::SleepFor(std::min(end - SteadyTime(), absl::Milliseconds(200)));
  return !stopping();
}

CopiedLog BackupRun::copied() const {
  const std::lock_guard lock(mutex_);
  return copied_;
}

void BackupRun::SetCopied(CopiedLog copied) {
  const std::lock_guard lock(mutex_);
  copied_ = std::move(copied);
}

bool BackupRun::is_restorable() const {
  const std::lock_guard lock(mutex_);
  return !copied_.chain.empty() && copied_.chain == restorable_chain_;
}

void BackupRun::SetRestorableChain(std::string chain) {
  const std::lock_guard lock(mutex_);
  restorable_chain_ = std::move(chain);
}

void Trouble::Set(const absl::Status& status) {
  if (run_.stopping()) return;
  const bool is_news = std::exchange(code_, status.code()) != status.code();
  if (status.ok()) {
    if (is_news) run_.Note(absl::StrCat("the backup can ", task_, " again"));
    return;
  }
  if (!is_news && SteadyTime() - noted_at_ < pause_) return;
  pause_ = is_news ? absl::Seconds(5) : std::min(2 * pause_, absl::Minutes(1));
  noted_at_ = SteadyTime();
  const std::string step = storage::IsDiskFull(status)
                               ? "make room on the disk, or start the backup again with a shorter --keep, "
                                 "which deletes the older files safely"
                               : NextStep(status);
  run_.Note(absl::StrCat("the backup cannot ", task_,
                         ", and keeps trying: ", absl::StripPrefix(status.message(), "cairn: "),
                         step.empty() ? "" : "; next: ", step));
}

}  // namespace cairn::client
