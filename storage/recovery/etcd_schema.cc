#include "storage/recovery/etcd_schema.h"

#include <xxhash.h>

#include <algorithm>
#include <limits>

#include "storage/ports/coding.h"

namespace cairn::storage::etcd {
namespace {

constexpr size_t kRevisionKeyBytes = 8 + 1 + 8;
constexpr uint64_t kLargestRevision = uint64_t{1} << 62;
constexpr size_t kSealBytes = 4 + 4 + 8 + 8;

}  // namespace

std::string EncodeRevisionKey(const RevisionKey& key) {
  std::string bytes(kRevisionKeyBytes, '_');
  StoreBig64(bytes.data(), static_cast<uint64_t>(key.position.main.value()));
  StoreBig64(bytes.data() + 9, static_cast<uint64_t>(key.position.sub));
  if (key.is_tombstone) bytes.push_back('t');
  return bytes;
}

std::optional<RevisionKey> DecodeRevisionKey(std::string_view bytes) {
  const bool is_tombstone = bytes.size() == kRevisionKeyBytes + 1 && bytes.back() == 't';
  if ((bytes.size() != kRevisionKeyBytes && !is_tombstone) || bytes[8] != '_') return std::nullopt;
  const uint64_t main = LoadBig64(&bytes.front());
  const uint64_t sub = LoadBig64(bytes.data() + 9);
  if (main > kLargestRevision || sub > std::numeric_limits<uint32_t>::max()) return std::nullopt;
  return RevisionKey{{Revision(static_cast<int64_t>(main)), static_cast<int64_t>(sub)}, is_tombstone};
}

std::string EncodeNumber(uint64_t number) {
  std::string bytes(8, '\0');
  StoreBig64(bytes.data(), number);
  return bytes;
}

int64_t OtherLeaseId(int64_t id) { return ~id; }

void Seal::Add(std::string_view bucket, std::string_view key, std::string_view value) {
  const bool is_own = bucket == kCairnBucket;
  if (is_own ? key == kSealRow : std::ranges::count(kDataBuckets, bucket) == 0) return;
  if (bucket == kKeyBucket && value.empty()) return;  // The row only raises the revision.
  uint64_t hash = 0;
  for (const std::string_view part : {bucket, key, value}) {
    hash = XXH3_64bits_withSeed(part.data(), part.size(), hash);
  }
  (is_own ? own_hash : data_hash) += hash;
}

std::string Seal::Encode() const {
  std::string bytes(kSealBytes, '\0');
  StoreLittle32(bytes.data(), format);
  StoreLittle32(bytes.data() + 4, NumberOf(level));
  StoreLittle64(bytes.data() + 8, data_hash);
  StoreLittle64(bytes.data() + 16, own_hash);
  return bytes;
}

std::optional<Seal> Seal::Decode(std::string_view bytes) {
  if (bytes.size() < 4) return std::nullopt;
  Seal seal;
  seal.format = LoadLittle32(&bytes.front());
  if (seal.format > kFormat) return seal;
  if (seal.format == 0 || bytes.size() != kSealBytes) return std::nullopt;
  seal.level = static_cast<Level>(LoadLittle32(bytes.data() + 4));
  if (seal.level < Level::kEtcdSnapshots) return std::nullopt;
  seal.data_hash = LoadLittle64(bytes.data() + 8);
  seal.own_hash = LoadLittle64(bytes.data() + 16);
  return seal;
}

KeyHash HashKey(Space space, std::string_view key) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(key.data(), key.size(), static_cast<uint64_t>(space));
  return {hash.low64, hash.high64};
}

}  // namespace cairn::storage::etcd
