// Gives memory that a burst has left free in the heap, ten thousand closed connections say, back to the
// system. By itself tcmalloc does so slowly, and glibc only at the very end of its heap.
//
// Thread safety: none; made and destroyed on the core loop. Looks and trims where blocking is allowed.
// Lifetime:      the loop outlives it; work under way may outlive it.
#ifndef CAIRN_SERVER_LOOP_MEMORY_TRIMMER_H_
#define CAIRN_SERVER_LOOP_MEMORY_TRIMMER_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "common/lifetime.h"
#include "server/loop/ports.h"

namespace cairn::server {

class MemoryTrimmer {
 public:
  struct Memory {
    std::function<size_t()> free_bytes;  // in the heap, and not given back
    std::function<void()> trim;
    std::function<void()> after_start = [] {};  // called once, at the first look
  };
  static Memory ProcessMemory();

  static constexpr absl::Duration kInterval = absl::Seconds(5);
  // Less than one flushed memtable, so that a steady load does not keep the memory of its peaks.
  static constexpr size_t kWorthBytes = size_t{2} << 20;

  MemoryTrimmer(Loop& loop, Memory memory);

 private:
  void LookLater(bool first);

  Loop& loop_;
  const std::shared_ptr<const Memory> memory_;  // shared with the work under way
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_LOOP_MEMORY_TRIMMER_H_
