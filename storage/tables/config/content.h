// The items of a release as parts, and how edits make new parts of them: those that no edit touches stay what
// they are and are shared.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_CONTENT_H_
#define CAIRN_STORAGE_TABLES_CONFIG_CONTENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/internal/config.pb.h"

namespace cairn::storage {

using ConfigItem = cairn::v1::ConfigItem;

// All edits of a publication together.
struct ConfigEdits {
  // Nothing of the base stays but what is set here.
  bool clear = false;
  // The items are stored ones, and keep the release in which they became as they are.
  bool keeps_releases = false;
  // New parts have about a 32nd of the release, so that the next edit rewrites little.
  bool makes_small_parts = false;
  struct Edit {
    const ConfigItem* item = nullptr;  // borrowed; null: removed
  };
  std::map<std::string, Edit, std::less<>> items;
};

// Bytes that count for limits.
size_t BytesOf(const ConfigItem& item);
// Whether clients see the same.
bool SameItem(const ConfigItem& a, const ConfigItem& b);

// A secret's ciphertext begins with the id of its key, big-endian.
inline constexpr size_t kSecretKeyIdBytes = 8;
uint64_t SecretKeyIdOf(const ConfigItem& secret);

struct ConfigParts {
  std::vector<cairn::internal::ConfigPartRef> refs;
  bool changed = false;
};

using LoadPart = std::function<std::shared_ptr<const std::string>(uint64_t id)>;  // a serialized ConfigPart
using StorePart = std::function<uint64_t(std::string part)>;
cairn::internal::ConfigPart ParsePart(const std::string& part);

// The parts of `base` with the edits made in them. `load` gives a part's items, `store` keeps a new part and
// gives its id. An item that is set to what it is already is not changed; changed ones say `release`.
ConfigParts EditParts(const std::vector<cairn::internal::ConfigPartRef>& base, const ConfigEdits& edits,
                      uint64_t release, const LoadPart& load, const StorePart& store);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONFIG_CONTENT_H_
