// The file system that the data directory lies on, as the disk guard needs it.
//
// Thread safety: one call at a time, from any thread; all may block.
#ifndef CAIRN_SERVER_CORE_GUARD_VOLUME_H_
#define CAIRN_SERVER_CORE_GUARD_VOLUME_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::server {

struct VolumeSpace {
  uint64_t total_bytes = 0;
  uint64_t free_bytes = 0;     // for this process
  uint64_t reserve_bytes = 0;  // the reserve file's
};

class Volume {
 public:
  virtual ~Volume() = default;
  virtual absl::StatusOr<VolumeSpace> Measure() = 0;
  // A file that takes so much room, made anew or extended.
  virtual absl::Status MakeReserve(uint64_t bytes) = 0;
  // No error when there is none.
  virtual absl::Status DropReserve() = 0;
};

// The reserve is the file `reserve` in `directory`.
std::unique_ptr<Volume> MakePosixVolume(std::string directory);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_VOLUME_H_
