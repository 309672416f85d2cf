// Preloaded into a member: while the file named by FAIL_SYNCS_FILE is there every sync fails, as on a disk
// that dies. The file named by SLOW_SYNCS_FILE gives the milliseconds that a sync takes. Its removal also
// ends the syncs that wait. While the file named by SKIP_SYNCS_FILE is there, syncs only pretend to succeed.
// SYNCED_FOLDERS names the folder for the records of synced_folders.h.
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fstream>

#include "tests/integration/storage/synced_folders.h"

namespace {

void Delay() {
  const char* rule = std::getenv("SLOW_SYNCS_FILE");
  const auto began = std::chrono::steady_clock::now();
  for (long ms = 0; rule != nullptr && std::ifstream(rule) >> ms;) {
    if (std::chrono::steady_clock::now() - began >= std::chrono::milliseconds(ms)) return;
    usleep(5'000);  // allowed-sleep: the disk is slow
  }
}

int Sync(long call, int file) {
  Delay();
  const char* switched_on = std::getenv("FAIL_SYNCS_FILE");
  if (switched_on != nullptr && access(switched_on, F_OK) == 0) {
    errno = EIO;
    return -1;
  }
  const char* skips = std::getenv("SKIP_SYNCS_FILE");
  if (skips != nullptr && access(skips, F_OK) == 0) return 0;
  if (const char* records = std::getenv("SYNCED_FOLDERS")) cairn::RecordSyncedFolder(file, records);
  return static_cast<int>(syscall(call, file));
}

}  // namespace

extern "C" int fsync(int file) { return Sync(SYS_fsync, file); }
extern "C" int fdatasync(int file) { return Sync(SYS_fdatasync, file); }
