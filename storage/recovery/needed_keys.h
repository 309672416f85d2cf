// Finds the keys that the secrets in a backup need. No backup holds those keys.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_RECOVERY_NEEDED_KEYS_H_
#define CAIRN_STORAGE_RECOVERY_NEEDED_KEYS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::storage {

class Store;

class NeededKeys {
 public:
  // Blocks while it reads the store.
  static NeededKeys Of(Store& store);

  // Takes the changes of the system space in their order. The value of a deletion is empty.
  void Add(std::string_view key, std::string_view value);

  // The ids of the keys of all releases in the history, and of all drafts.
  std::set<uint64_t> ids() const;

 private:
  std::map<std::string, std::vector<uint64_t>> by_record_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_NEEDED_KEYS_H_
