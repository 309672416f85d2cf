// Writes down how recent an observer's stored state is, so that a restart does not make old data look new.
//
// Thread safety: the core loop's thread. A worker writes the file.
#ifndef CAIRN_SERVER_AGE_RECORDER_H_
#define CAIRN_SERVER_AGE_RECORDER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/core/node/node.h"
#include "server/telemetry/log.h"

namespace cairn::server {

// The age of the state in `data_dir`, if a recorder has written it.
std::optional<absl::Duration> RecordedAge(const std::string& data_dir, uint64_t incarnation);

class AgeRecorder {
 public:
  // The node and the log are borrowed. The recorder does nothing while the member is no observer.
  AgeRecorder(Node& node, std::string data_dir, uint64_t incarnation, Logger& log);

 private:
  // At `time`, the state up to `index` had every committed write.
  struct Moment {
    absl::Time time;
    raft::LogIndex index;
  };

  void LookAfter(absl::Duration pause);
  void Look();
  void Write(absl::Time time);

  Node& node_;
  const std::string data_dir_;
  const uint64_t incarnation_;
  Logger& log_;
  std::optional<absl::Duration> fresh_at_;  // of the last moment
  std::optional<Moment> unflushed_;
  bool has_warned_ = false;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_AGE_RECORDER_H_
