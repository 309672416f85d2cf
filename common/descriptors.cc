#include "common/descriptors.h"

#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace cairn {
namespace {

// The state and the log hold 320 tables open between them, and as many again while a state is replaced. The
// rest is for members, health checks and files that are being written.
constexpr rlim_t kLargestReserve = 1024;

std::atomic<ptrdiff_t> borrowed_descriptors = 0;
std::atomic<size_t> descriptors_to_give_back = 0;

struct Shares {
  size_t clients = SIZE_MAX;
  size_t reserve = 0;
};

Shares ReadShares() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return {};
  const size_t reserve = std::min(kLargestReserve, limit.rlim_cur / 2);
  return {.clients = limit.rlim_cur - reserve, .reserve = reserve};
}

}  // namespace

size_t DescriptorsForClients() { return ReadShares().clients; }

size_t DescriptorsForBorrowers() { return DescriptorsForClients() / 4 * 3; }

bool AdmitClientDescriptor(int descriptor) {
  const Shares shares = ReadShares();
  const auto number = static_cast<size_t>(descriptor);
  const auto borrowed = static_cast<size_t>(borrowed_descriptors.load());
  const size_t eighth = shares.clients / 8;
  if (borrowed > 0 && number >= shares.clients - eighth) descriptors_to_give_back = eighth;
  // The reserve makes up for borrowed descriptors until they are given back.
  return number < shares.clients || number - shares.clients < std::min(borrowed, shares.reserve / 4);
}

void CountBorrowedDescriptors(ptrdiff_t change) { borrowed_descriptors += change; }

size_t TakeDescriptorsToGiveBack() { return descriptors_to_give_back.exchange(0); }

}  // namespace cairn
