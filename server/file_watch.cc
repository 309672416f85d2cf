#include "server/file_watch.h"

#include "absl/strings/str_cat.h"
#include "storage/disk/lost_files.h"

namespace cairn::server {
namespace {

constexpr const char* kAfterReplacedWal =
    "exclude the data directory from every clean-up and rotation of *.log: those files hold data";
constexpr const char* kAfterLostFile =
    "move the file back, or replace the member. If you have put a copy there, restart the member. If a "
    "majority "
    "has lost files, do not stop them: try cairn snapshot save, or else read the keys with cairn get "
    "--serializable";

}  // namespace

void FileWatch::LookLater() {
  timer_ = kernel_.loop().After(absl::Seconds(1), [this] { Look(); });
}

void FileWatch::Look() {
  const auto lost = std::make_shared<std::string>();
  // Ignore a state in quarantine, because its replacement needs the log.
  const bool needs_state = kernel_.GetIntegrity().quarantine.empty();
  storage_.keeper->UseEngine(
      [lost, needs_state, log = storage_.log.get(),
       identity = storage_.directory->path() + "/identity"](const storage::RocksDbStateEngine& state) {
        *lost = log->FindLostFile();
        if (lost->empty() && storage::IsFileGone(identity)) *lost = identity;
        if (lost->empty() && needs_state) *lost = state.FindLostFile();
      },
      lifetime_.Guard([this, lost] { OnLooked(*lost); }));
}

void FileWatch::OnLooked(const std::string& lost) {
  if (!lost.empty() && lines_.Allow(kernel_.loop().Now(), lost)) {
    log_.Error(absl::StrCat("a data file is missing or was replaced, so this member stores no writes: ",
                            kAfterLostFile),
               {{"file", lost}});
  } else if (lost.empty() && !lost_.empty()) {
    log_.Info("this member has all files that it needs, and stores writes again", {});
  }
  lost_ = lost;
  storage_.log->HoldWrites(!lost_.empty());
  LookLater();
}

void FileWatch::OnWalReplaced(const std::string& path) {
  replaced_ = path;
  replaced_at_ = kernel_.loop().Now();
  log_.Warn(absl::StrCat("a write-ahead log was deleted or changed, and its data is saved again: ",
                         kAfterReplacedWal),
            {{"file", path}});
}

std::optional<v1::Finding> FileWatch::Judge() const {
  v1::Finding finding;
  finding.set_check("files");
  finding.set_member_id(kernel_.self().value());
  if (!lost_.empty()) {
    finding.set_severity(v1::Finding::CRITICAL);
    finding.set_text(absl::StrCat(lost_, " is missing or was replaced, so the member stores no writes"));
    finding.set_next_step(kAfterLostFile);
    return finding;
  }
  if (kernel_.loop().Now() - replaced_at_ > absl::Hours(24)) return std::nullopt;
  finding.set_severity(v1::Finding::WARNING);
  finding.set_text(absl::StrCat("the write-ahead log ", replaced_,
                                " was deleted or changed; the member has saved its data again"));
  finding.set_next_step(kAfterReplacedWal);
  return finding;
}

}  // namespace cairn::server
