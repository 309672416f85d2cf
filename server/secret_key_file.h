// Reads --secret-key-file at the start, and again every 5 s, so that keys rotate without a restart. If the
// file becomes unusable, the last keys stay in use.
//
// Thread safety: the core loop's thread. A worker reads the file, because a network file system can block.

#ifndef CAIRN_SERVER_SECRET_KEY_FILE_H_
#define CAIRN_SERVER_SECRET_KEY_FILE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/lifetime.h"
#include "common/worker_pool.h"
#include "server/loop/asio_loop.h"
#include "server/services/config/secrets/secret_keys.h"
#include "server/telemetry/log.h"

namespace cairn::server {

class SecretKeyFile {
 public:
  // Both are borrowed.
  SecretKeyFile(AsioLoop& loop, Logger& log) : loop_(loop), log_(log) {}

  // Does nothing if `path` is empty. INVALID_ARGUMENT says what is wrong with the file.
  absl::Status Open(const std::string& path);
  void Reload();

  const SecretKeysInUse& in_use() const { return in_use_; }

 private:
  void ReloadLater();
  void OnRead(absl::StatusOr<SecretKeys> keys);

  AsioLoop& loop_;
  Logger& log_;
  std::string path_;  // empty if there is nothing to read again
  SecretKeysInUse in_use_;
  bool is_reading_ = false;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
  WorkerPool worker_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SECRET_KEY_FILE_H_
