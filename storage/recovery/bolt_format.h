// The layout of bbolt's format 2, which etcd's snapshots use. All numbers are little-endian.
//
//   page header     id (8), flags (2), count of elements (2), count of overflow pages (4)
//   branch element  position (4), key size (4), child's page (8)
//   leaf element    flags (4), position (4), key size (4), value size (4)
//   bucket          root page (8), sequence (8); with root 0, the bucket's only leaf follows
//
// A position counts from the start of its element. Pages 0 and 1 are meta pages.
//
// Thread safety: constants and pure functions.
#ifndef CAIRN_STORAGE_RECOVERY_BOLT_FORMAT_H_
#define CAIRN_STORAGE_RECOVERY_BOLT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::storage::bolt {

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kVersion = 2;

inline constexpr size_t kPageHeaderBytes = 16;
inline constexpr size_t kElementBytes = 16;
inline constexpr size_t kBucketBytes = 16;

// The flags of a page.
inline constexpr uint32_t kBranch = 0x01;
inline constexpr uint32_t kLeaf = 0x02;
inline constexpr uint32_t kMeta = 0x04;
inline constexpr uint32_t kFreelist = 0x10;
// The flag of a leaf element whose value is a bucket.
inline constexpr uint32_t kIsBucket = 0x01;

// Offsets in a meta page.
inline constexpr size_t kMagicAt = 16;
inline constexpr size_t kVersionAt = 20;
inline constexpr size_t kPageSizeAt = 24;
inline constexpr size_t kRootAt = 32;
inline constexpr size_t kFreelistAt = 48;
inline constexpr size_t kPageCountAt = 56;
inline constexpr size_t kTransactionAt = 64;
inline constexpr size_t kChecksumAt = 72;
inline constexpr size_t kMetaBytes = 80;

// The 64-bit FNV-1a of a meta page's fields.
inline uint64_t MetaChecksum(std::string_view page) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : page.substr(kMagicAt, kChecksumAt - kMagicAt)) {
    hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  }
  return hash;
}

}  // namespace cairn::storage::bolt

#endif  // CAIRN_STORAGE_RECOVERY_BOLT_FORMAT_H_
