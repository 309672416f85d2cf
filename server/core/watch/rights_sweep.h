// Walks over all watches after a change of rights, in slices that keep the loop responsive.
//
// Thread safety: none; belongs to the watch hub.
#ifndef CAIRN_SERVER_CORE_WATCH_RIGHTS_SWEEP_H_
#define CAIRN_SERVER_CORE_WATCH_RIGHTS_SWEEP_H_

#include <cstdint>
#include <limits>
#include <memory>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "server/core/watch/watcher.h"
#include "server/loop/ports.h"

namespace cairn::server {

class RightsSweep {
 public:
  using Streams = absl::btree_map<WatchStreamId, std::unique_ptr<WatchStream>>;

  class Owner {
   public:
    virtual ~Owner() = default;
    // Returns false if the owner has removed the watcher or closed its stream.
    virtual bool RecheckWatcher(Watcher& watcher) = 0;
    virtual void OnStreamChecked(WatchStream& stream) = 0;
  };

  RightsSweep(Loop& loop, absl::Duration slice, Streams& streams, const WatchPosition& position, Owner& owner)
      : loop_(loop), slice_(slice), streams_(streams), position_(position), owner_(owner) {}

  // Must be called after the position's rights_version has risen. The first slice runs at once.
  void Start();

 private:
  static constexpr int64_t kFirstWatch = std::numeric_limits<int64_t>::min();

  void RunSlice();
  // These two return false if the slice is used up.
  bool CheckStream(WatchStream& stream);
  bool HasTime();

  Loop& loop_;
  const absl::Duration slice_;
  Streams& streams_;
  const WatchPosition& position_;
  Owner& owner_;

  // A further change does not restart the pass, or frequent changes would starve the last streams.
  uint64_t pass_version_ = 0;
  WatchStreamId next_stream_ = 0;
  int64_t next_watch_ = kFirstWatch;
  uint64_t stream_version_ = 0;  // when the check of next_stream_ began
  absl::Duration slice_ends_;
  uint32_t steps_ = 0;
  std::unique_ptr<Timer> timer_;  // set while a pass is under way
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_RIGHTS_SWEEP_H_
