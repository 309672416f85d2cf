#include "server/loop/memory_trimmer.h"

#include <gperftools/malloc_extension.h>
#include <malloc.h>
#include <sys/mman.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

// tcmalloc's; null in programs that are not linked with it.
[[gnu::weak]] MallocExtension* Tcmalloc() asm("_ZN15MallocExtension8instanceEv");
extern "C" [[gnu::weak]] void MallocExtension_ReleaseToSystem(size_t bytes);
extern "C" [[gnu::weak]] int MallocExtension_GetNumericProperty(const char* property, size_t* value);

namespace cairn::server {
namespace {

// tcmalloc locks its heap while it gives memory back: all at once would hold up the core loop.
constexpr size_t kStepBytes = 8 << 20;
constexpr auto kPause = std::chrono::milliseconds(1);

size_t FreeBytes() {
  size_t free = 0;
  if (MallocExtension_GetNumericProperty == nullptr) return mallinfo2().fordblks;
  MallocExtension_GetNumericProperty("tcmalloc.pageheap_free_bytes", &free);
  return free;
}

// Runs of pages that nobody uses, counted in whole steps.
size_t StepsInLongRuns() {
  size_t steps = 0;
  Tcmalloc()->Ranges(&steps, [](void* out, const base::MallocRange* run) {
    if (run->type == base::MallocRange::INUSE) return;
    *static_cast<size_t*>(out) += run->length / kStepBytes;
  });
  return steps;
}

// However little tcmalloc is asked for, it gives back whole runs, and after large answers one may be a
// gigabyte: a third of a second. Pages that the kernel has taken before cost next to nothing. So long runs
// are taken from the heap step by step, emptied without its lock, and put back.
void EmptyLongRuns() {
  constexpr size_t kSpared = 2;  // for others meanwhile: the heap is not to grow for this
  struct Free {
    void operator()(void* step) const { std::free(step); }
  };
  std::vector<std::unique_ptr<void, Free>> taken;  // all held, or each would be the same one
  for (size_t steps = StepsInLongRuns(); steps > kSpared; --steps) {
    taken.emplace_back(std::malloc(kStepBytes));
    if (taken.back() == nullptr) return;
    madvise(taken.back().get(), kStepBytes, MADV_DONTNEED);
  }
}

void Trim() {
  if (MallocExtension_ReleaseToSystem == nullptr) {
    malloc_trim(0);
    return;
  }
  EmptyLongRuns();
  // Counted, for a step that gives nothing is not the last: tcmalloc makes up for one that gave too much.
  for (size_t left = FreeBytes(); left > 0 && FreeBytes() > 0; left -= std::min(left, kStepBytes)) {
    MallocExtension_ReleaseToSystem(kStepBytes);
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace

MemoryTrimmer::Memory MemoryTrimmer::ProcessMemory() { return {&FreeBytes, &Trim}; }

MemoryTrimmer::MemoryTrimmer(Loop& loop, Memory memory)
    : loop_(loop), memory_(std::make_shared<const Memory>(std::move(memory))) {
  LookLater();
}

void MemoryTrimmer::LookLater() {
  timer_ = loop_.After(kInterval, [this] {
    loop_.Offload(
        [memory = memory_] {
          if (memory->free_bytes() >= kWorthBytes) memory->trim();
        },
        [this, alive = std::weak_ptr<bool>(alive_)] {
          if (!alive.expired()) LookLater();
        });
  });
}

}  // namespace cairn::server
