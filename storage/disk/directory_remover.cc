#include "storage/disk/directory_remover.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

namespace cairn::storage {

void DirectoryRemover::Remove(std::string path) {
  worker_.Post([this, path = std::move(path)] { RemoveTree(path); });
}

void DirectoryRemover::Remove(HeldDirectory directory, std::string path) {
  worker_.Post([this, directory = std::move(directory), path = std::move(path)] {
    RemoveTree(directory.path());
    env_->DeleteDir(path).PermitUncheckedError();
  });
}

void DirectoryRemover::RemoveTree(const std::string& path) {
  std::vector<std::string> children;
  env_->GetChildren(path, &children).PermitUncheckedError();
  for (const std::string& child : children) {
    if (stop_) return;
    if (child == "." || child == "..") continue;
    const std::string child_path = path + "/" + child;
    bool is_directory = false;
    if (env_->IsDirectory(child_path, &is_directory).ok() && is_directory) {
      RemoveTree(child_path);
      continue;
    }
    uint64_t bytes = 0;
    env_->GetFileSize(child_path, &bytes).PermitUncheckedError();
    env_->DeleteFile(child_path).PermitUncheckedError();
    const auto pause =
        std::chrono::microseconds(bytes * 1'000'000 / std::max<uint64_t>(bytes_per_second_, 1));
    if (pause > std::chrono::milliseconds(1)) std::this_thread::sleep_for(pause);
  }
  env_->DeleteDir(path).PermitUncheckedError();
}

}  // namespace cairn::storage
