#include "tests/simulation/memory.h"

#if defined(__SANITIZE_ADDRESS__) || defined(_GLIBCXX_TSAN)

uint64_t cairn::sim::TakenBytes() { return 0; }

#else

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <utility>

namespace {

// Pages of pieces of one size; a large piece has several pages. Each piece begins in the first 64 KiB behind
// its page's head, so that its address leads there.
constexpr size_t kPageBytes = size_t{1} << 16;
constexpr size_t kHeadBytes = 64;
// The system's large pages, many of them: their addresses stay in the processor's tables.
constexpr size_t kLargePageBytes = size_t{2} << 20;
constexpr size_t kPagesAtOnce = 512;
// Sizes: multiples of 16 bytes up to 2 KiB, powers of two behind that.
constexpr size_t kStepBytes = 16;
constexpr size_t kSteps = 128;
constexpr size_t kMostSize = kSteps + 30;  // 2 TiB
constexpr size_t kSizes = kSteps + 54;     // of all that can be asked for

size_t SizeOf(size_t bytes) {
  if (bytes <= kSteps * kStepBytes) return std::max<size_t>((bytes + kStepBytes - 1) / kStepBytes, 1);
  return kSteps + static_cast<size_t>(std::bit_width((bytes - 1) / (kSteps * kStepBytes)));
}
size_t BytesOf(size_t size) {
  return size <= kSteps ? size * kStepBytes : (kSteps * kStepBytes) << (size - kSteps);
}

struct PageHead {
  size_t size;
};
struct Piece {
  Piece* next;
};

// Globals, as operator new is one.
std::array<Piece*, kSizes> free_pieces;
char* unused_pages = nullptr;
size_t unused_count = 0;
uint64_t taken_bytes = 0;

char* TakePages(size_t count) {
  if (count > unused_count) {
    unused_count = std::max(count, kPagesAtOnce);
    unused_pages = static_cast<char*>(std::aligned_alloc(kLargePageBytes, unused_count * kPageBytes));
    if (unused_pages == nullptr) throw std::bad_alloc();
  }
  unused_count -= count;
  return std::exchange(unused_pages, unused_pages + count * kPageBytes);
}

[[gnu::noinline]] Piece* NewPieces(size_t size) {
  if (size > kMostSize) throw std::bad_alloc();
  const size_t bytes = BytesOf(size);
  const size_t pages = (kHeadBytes + bytes + kPageBytes - 1) / kPageBytes;
  char* page = TakePages(pages);
  new (page) PageHead{size};
  Piece* first = nullptr;
  for (size_t at = kHeadBytes + (pages * kPageBytes - kHeadBytes) / bytes * bytes; at > kHeadBytes;) {
    at -= bytes;
    first = new (page + at) Piece{first};
  }
  return first;
}

void* Take(size_t bytes) {
  const size_t size = SizeOf(bytes);
  Piece* piece = free_pieces[size];
  if (piece == nullptr) piece = NewPieces(size);
  Piece* const next = piece->next;
  __builtin_prefetch(next, /*rw=*/1);  // its own `next` is read when it is taken
  free_pieces[size] = next;
  taken_bytes += BytesOf(size);
  return piece;
}

void FreeOfSize(void* taken, size_t size) {
  taken_bytes -= BytesOf(size);
  free_pieces[size] = new (taken) Piece{free_pieces[size]};
}

void Free(void* taken) {
  if (taken == nullptr) return;
  const auto* page = reinterpret_cast<PageHead*>(reinterpret_cast<uintptr_t>(taken) & ~(kPageBytes - 1));
  FreeOfSize(taken, page->size);
}

void Free(void* taken, size_t bytes) {
  if (taken != nullptr) FreeOfSize(taken, SizeOf(bytes));
}

}  // namespace

uint64_t cairn::sim::TakenBytes() { return taken_bytes; }

void* operator new(size_t bytes) { return Take(bytes); }
void* operator new[](size_t bytes) { return Take(bytes); }
void operator delete(void* taken) noexcept { Free(taken); }
void operator delete[](void* taken) noexcept { Free(taken); }
void operator delete(void* taken, size_t bytes) noexcept { Free(taken, bytes); }
void operator delete[](void* taken, size_t bytes) noexcept { Free(taken, bytes); }

#endif
