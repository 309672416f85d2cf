// Whole files written once and read back: index checkpoints. In two forms: a directory on disk and memory for
// simulation.
//
// Thread safety: a writer or reader is used by one thread at a time; the store's own calls from any thread.
#ifndef CAIRN_STORAGE_PORTS_BLOB_STORE_H_
#define CAIRN_STORAGE_PORTS_BLOB_STORE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::storage {

class BlobWriter {
 public:
  virtual ~BlobWriter() = default;  // without Commit() the blob is dropped
  virtual absl::Status Append(std::string_view bytes) = 0;
  // Makes the blob durable and visible under its name, atomically.
  virtual absl::Status Commit() = 0;
};

class BlobReader {
 public:
  virtual ~BlobReader() = default;
  // Returns fewer bytes only at the end. They are valid until the next call. Damage may show only with the
  // last bytes.
  virtual absl::StatusOr<std::string_view> Next(size_t bytes) = 0;
  virtual uint64_t left() const = 0;
};

class LoadedBlob final : public BlobReader {
 public:
  explicit LoadedBlob(std::string bytes) : bytes_(std::move(bytes)) {}
  absl::StatusOr<std::string_view> Next(size_t bytes) override {
    const std::string_view next = std::string_view(bytes_).substr(at_, bytes);
    at_ += next.size();
    return next;
  }
  uint64_t left() const override { return bytes_.size() - at_; }

 private:
  const std::string bytes_;
  size_t at_ = 0;
};

class BlobStore {
 public:
  virtual ~BlobStore() = default;
  virtual absl::StatusOr<std::unique_ptr<BlobWriter>> Create(std::string_view name) = 0;
  virtual absl::StatusOr<std::string> Read(std::string_view name) const = 0;
  // As Read(), but a store on a disk holds only one part in memory at a time.
  virtual absl::StatusOr<std::unique_ptr<BlobReader>> OpenReader(std::string_view name) const {
    absl::StatusOr<std::string> bytes = Read(name);
    if (!bytes.ok()) return bytes.status();
    return std::make_unique<LoadedBlob>(*std::move(bytes));
  }
  virtual absl::Status Remove(std::string_view name) = 0;
  virtual std::vector<std::string> List() const = 0;  // sorted
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_BLOB_STORE_H_
