// How what etcd's v2 keys have beside v3's stands in the system space (proto/internal/v2keys.proto), and the
// paths by which v2 names its nodes.
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_TABLES_V2KEYS_V2_RECORD_H_
#define CAIRN_STORAGE_TABLES_V2KEYS_V2_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::storage {

// The first byte of every key of this table.
inline constexpr char kV2Table = 'v';

// The records of a path; of "" they are what the keys of all of them begin with.
std::string V2DirectoryKey(std::string_view path);
std::string V2TtlKey(std::string_view path);
// The one record of the last change.
std::string V2ChangeKey();

enum class V2Record : uint8_t { kDirectory, kTtl, kChange };
// What kind of record has this key, and of which path; nullopt: it is none of this table.
std::optional<V2Record> ParseV2Key(std::string_view key, std::string_view* path);

// Of a path; no request names a longer one, and what is done along a path stays bounded.
inline constexpr size_t kMostV2PathBytes = 4096;
inline constexpr size_t kMostV2Parts = 256;

// Whether a v2 client can name it: "/", or parts that are not empty, "." or "..", each behind a slash, within
// the limits.
bool IsV2Path(std::string_view path);
// What the paths of everything below it begin with.
std::string BelowV2Path(std::string_view path);
// "/" of "/a" and of "/".
std::string_view ParentOfV2Path(std::string_view path);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_V2KEYS_V2_RECORD_H_
