#include "server/file_watch.h"

#include <array>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

constexpr const char* kAfterReplacedWal =
    "exclude the data directory from every clean-up and rotation of *.log: those files hold data";
constexpr const char* kAfterLostFile =
    "move the file itself back, or replace the member. If it is the only member, or a majority has lost "
    "files, do not stop it, because a copy can lack acknowledged writes: first try cairn snapshot save, or "
    "else read the keys with cairn get --serializable";

v1::Finding FindingOnFiles(const Kernel& kernel, v1::Finding::Severity severity, const std::string& text,
                           const std::string& next_step) {
  v1::Finding finding;
  finding.set_check("files");
  finding.set_member_id(kernel.self().value());
  finding.set_severity(severity);
  finding.set_text(text);
  finding.set_next_step(next_step);
  return finding;
}

}  // namespace

std::string FileWatch::Trouble::Text() const {
  if (!is_displaced())
    return absl::StrCat(path, " is missing or was replaced, so the member stores no writes");
  return absl::StrCat(path, " no longer names the directory that the member has opened, which is ",
                      is_hidden ? "under a mount or on an unmounted volume" : "now " + opened_at,
                      ", so the member stores no writes");
}

std::string FileWatch::Trouble::NextStep() const {
  if (!is_displaced()) return kAfterLostFile;
  return absl::StrCat(is_hidden
                          ? "unmount what hides that directory, or mount its volume again"
                          : "move away what is at the path now, and put that directory or its link back",
                      ". It has the acknowledged writes, and a restart would go on without them. To change "
                      "to another directory on purpose, run cairn snapshot save before you restart");
}

// Nobody can put a deleted directory back, so its files count as lost.
FileWatch::Trouble FileWatch::FindDisplaced(const HeldDirectory& directory) {
  if (!directory.IsDisplaced()) return {};
  if (directory.IsDeleted()) return {directory.name(), ""};
  std::string location = directory.Location();
  const bool is_hidden = directory.follows_moves() && !directory.IsAt(location);
  return {directory.name(), std::move(location), is_hidden};
}

void FileWatch::LookLater() {
  timer_ = kernel_.loop().After(absl::Seconds(1), [this] { Look(); });
}

void FileWatch::Look() {
  const auto found = std::make_shared<Trouble>();
  // Ignore a state in quarantine, because its replacement needs the log.
  const bool needs_state = kernel_.GetIntegrity().quarantine.empty();
  const std::array directories = {storage_.directory->held(), storage_.directory->held_log(),
                                  needs_state ? storage_.keeper->held_database() : HeldDirectory()};
  storage_.keeper->UseEngine(
      [found, needs_state, directories, log = storage_.log.get()](const storage::RocksDbStateEngine& state) {
        std::string lost = log->FindLostFile();
        if (lost.empty() && needs_state) lost = state.FindLostFile();
        for (const HeldDirectory& directory : directories) {
          if (found->path.empty()) *found = FindDisplaced(directory);
        }
        if (found->path.empty()) found->path = WithRealPaths(lost);
      },
      lifetime_.Guard([this, found] { OnLooked(std::move(*found)); }));
}

void FileWatch::OnLooked(Trouble found) {
  if (found.path.empty()) {
    if (holds_.is_held()) log_.Info("this member has all files that it needs, and stores writes again", {});
  } else if (lines_.Allow(kernel_.loop().Now(), found.Text())) {
    if (found.is_displaced()) {
      log_.Error(
          "the path no longer names the directory that this member has opened, so it stores no writes: " +
              found.NextStep(),
          {{"path", found.path}, {"opened", found.is_hidden ? "hidden" : found.opened_at}});
    } else {
      log_.Error(
          "a data file is missing or was replaced, so this member stores no writes: " + found.NextStep(),
          {{"file", found.path}});
    }
  }
  trouble_ = std::move(found);
  holds_.Set(trouble_.path.empty() ? std::nullopt
                                   : std::optional(FindingOnFiles(kernel_, v1::Finding::CRITICAL,
                                                                  trouble_.Text(), trouble_.NextStep())));
  storage_.log->HoldWrites(holds_.is_held());
  LookLater();
}

bool FileWatch::HasLostFile() const {
  return !storage_.log->FindLostFile().empty() || !storage_.keeper->engine().FindLostFile().empty();
}

void FileWatch::OnWalReplaced(const std::string& path) {
  replaced_ = WithRealPaths(path);
  replaced_at_ = kernel_.loop().Now();
  log_.Warn(absl::StrCat("a write-ahead log was deleted or changed, and its data is saved again: ",
                         kAfterReplacedWal),
            {{"file", replaced_}});
}

std::optional<v1::Finding> FileWatch::Judge() const {
  if (holds_.is_held() || kernel_.loop().Now() - replaced_at_ > absl::Hours(24)) return std::nullopt;
  return FindingOnFiles(kernel_, v1::Finding::WARNING,
                        absl::StrCat("the write-ahead log ", replaced_,
                                     " was deleted or changed; the member has saved its data again"),
                        kAfterReplacedWal);
}

void FileWatch::AddMetrics(MetricFamilies* out) const {
  out->Gauge("cairn_data_directory_displaced",
             "1 while the data directory's path does not name the directory that the member has opened.",
             trouble_.is_displaced() ? 1 : 0);
  out->Gauge("cairn_data_file_lost", "1 while a file of the data directory is missing or was replaced.",
             holds_.is_held() && !trouble_.is_displaced() ? 1 : 0);
}

}  // namespace cairn::server
