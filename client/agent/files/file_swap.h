// Replaces a file whole: those who read it see the old text or the new one. Beside the file lie, while it
// lasts, `.cairn-new.NAME` (the new text, to be checked) and `.cairn-old.NAME` (what to go back to).
//
//   absl::StatusOr<FileSwap> swap = FileSwap::Prepare("/etc/shop/shop.conf", text, std::nullopt);
//   if (!swap.ok()) return swap.status();
//   … swap->new_path() is looked at …
//   if (absl::Status swapped = swap->Commit(); !swapped.ok()) return swapped;
//   … works: swap->Finish(), does not: swap->Restore() …
//
// What is not committed is removed with the object; what is committed stays, with `.cairn-old.NAME` (or
// `.cairn-none.NAME`, when there was no file) beside it until Finish or Restore: from these
// TakeBackInterrupted knows, after a crash, that nobody has said whether it works.
//
// Thread safety: none; one swap of a file at a time.
#ifndef CAIRN_CLIENT_AGENT_FILES_FILE_SWAP_H_
#define CAIRN_CLIENT_AGENT_FILES_FILE_SWAP_H_

#include <sys/types.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file.h"

namespace cairn::agent {

class FileSwap {
 public:
  // Writes and syncs the new text. It has the mode given, or that of the file there, or 0640; and the owner
  // of the file there, where this process may do that. FAILED_PRECONDITION: the place is no regular file.
  // UNAVAILABLE: it cannot be written there, with the reason.
  static absl::StatusOr<FileSwap> Prepare(const std::string& path, const std::string& text,
                                          std::optional<mode_t> mode);

  const std::string& new_path() const { return new_.name(); }

  // Each once, in the order above. UNAVAILABLE: the file system refuses.
  absl::Status Commit();
  absl::Status Finish();
  absl::Status Restore();

  // If a swap was committed and neither finished nor taken back: takes it back. Whether there was one.
  static absl::StatusOr<bool> TakeBackInterrupted(const std::string& path);

 private:
  explicit FileSwap(std::string path);

  std::string path_;
  StagedFile new_;
  std::string old_path_;
  std::string none_path_;
  bool replaced_ = false;  // there was a file before
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_FILE_SWAP_H_
