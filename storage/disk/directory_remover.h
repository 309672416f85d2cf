// Removes directories in the background, so slowly that the disk has time for others.
//
// Thread safety: Remove from any thread. The thread starts with the first one.
// Lifetime:      the destructor ends with the file that is being removed; the rest stays.
#ifndef CAIRN_STORAGE_DISK_DIRECTORY_REMOVER_H_
#define CAIRN_STORAGE_DISK_DIRECTORY_REMOVER_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "common/held_directory.h"
#include "common/worker_pool.h"
#include "rocksdb/env.h"

namespace cairn::storage {

class DirectoryRemover {
 public:
  // All paths that are given to Remove lie in `within`.
  DirectoryRemover(HeldDirectory within, rocksdb::Env* env, uint64_t bytes_per_second)
      : within_(std::move(within)), env_(env), bytes_per_second_(bytes_per_second) {}
  ~DirectoryRemover() { stop_ = true; }

  // With all that is in it. What cannot be removed stays for the next start.
  void Remove(std::string path);
  // Empties `directory` wherever it is now. `path` is its old place, which goes only if it is empty.
  void Remove(HeldDirectory directory, std::string path);

 private:
  void RemoveTree(const std::string& path);

  const HeldDirectory within_;
  rocksdb::Env* const env_;
  const uint64_t bytes_per_second_;
  std::atomic<bool> stop_{false};
  WorkerPool worker_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_DIRECTORY_REMOVER_H_
