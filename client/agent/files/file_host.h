// Starts and ends the RenderedFile of one target on a thread of its own, because both wait for the target's
// disk.
//
// Thread safety: the agent's loop. Only Await() and the destructor block. The client and the log are
// borrowed.
#ifndef CAIRN_CLIENT_AGENT_FILES_FILE_HOST_H_
#define CAIRN_CLIENT_AGENT_FILES_FILE_HOST_H_

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client/agent/files/rendered_file.h"

namespace cairn::agent {

class FileHost {
 public:
  FileHost(client::Client& client, AgentLog& log, std::string snapshot_dir);

  // Unset ends the rendering, and leaves the target as it is. Equal settings only cause a look at the target.
  void Set(const std::optional<FileConfig>& config);
  // Returns true once the last Set() has taken effect.
  bool Await(std::chrono::steady_clock::time_point deadline);
  // Only the loop changes it, so the loop reads it without the lock.
  const std::optional<FileConfig>& config() const { return config_; }

  void SetInstances(ServiceLists lists);
  void SetAilment(std::string why);
  // Appends nothing if the rendering has ended.
  void AddReport(client::Json* reports) const;

 private:
  void Run(const std::stop_token& stop);

  client::Client& client_;
  AgentLog& log_;
  const std::string snapshot_dir_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::optional<FileConfig> config_;
  uint64_t asked_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t done_ ABSL_GUARDED_BY(mutex_) = 0;
  ServiceLists lists_ ABSL_GUARDED_BY(mutex_);
  std::string ailment_ ABSL_GUARDED_BY(mutex_);
  absl::StatusOr<std::unique_ptr<RenderedFile>> file_ ABSL_GUARDED_BY(mutex_);
  std::jthread thread_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_FILES_FILE_HOST_H_
