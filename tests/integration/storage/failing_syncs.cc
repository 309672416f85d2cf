// Preloaded into a member: while the file named by FAIL_SYNCS_FILE is there every sync fails, as on a disk
// that dies.
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

namespace {

int Sync(long call, int file) {
  const char* switched_on = std::getenv("FAIL_SYNCS_FILE");
  if (switched_on != nullptr && access(switched_on, F_OK) == 0) {
    errno = EIO;
    return -1;
  }
  return static_cast<int>(syscall(call, file));
}

}  // namespace

extern "C" int fsync(int file) { return Sync(SYS_fsync, file); }
extern "C" int fdatasync(int file) { return Sync(SYS_fdatasync, file); }
