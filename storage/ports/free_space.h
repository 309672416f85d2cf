// How much of a volume is to stay free for a member to live on: for its log, its votes, and what makes room.
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_PORTS_FREE_SPACE_H_
#define CAIRN_STORAGE_PORTS_FREE_SPACE_H_

#include <algorithm>
#include <cstdint>

namespace cairn::storage {

// The default of --quota-backend-bytes, as in etcd.
inline constexpr uint64_t kDefaultQuotaBytes = uint64_t{2} << 30;

// 5 % of the volume, at least 64 MiB (what is still in memory has to be written, too), at most 2 GiB and a
// third of the volume. With less a voter raises NOSPACE.
inline uint64_t FreeSpaceMark(uint64_t volume_bytes) {
  constexpr uint64_t kMiB = uint64_t{1} << 20;
  const uint64_t share = std::clamp(volume_bytes / 20, 64 * kMiB, 2048 * kMiB);
  return std::min(share, volume_bytes / 3);
}

// What has to be free again before that alarm goes.
inline uint64_t EnoughSpaceMark(uint64_t volume_bytes) { return FreeSpaceMark(volume_bytes) / 4 * 5; }

// What a snapshot that is received has to leave free. It may raise NOSPACE for as long as the old state is
// still there: that is better than a member that stays behind, and stands in for no other.
inline uint64_t SpareForSnapshot(uint64_t volume_bytes) {
  return std::min(FreeSpaceMark(volume_bytes), uint64_t{64} << 20);
}

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_FREE_SPACE_H_
