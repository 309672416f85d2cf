#include "storage/recovery/bolt_reader.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "storage/disk/file_util.h"
#include "storage/ports/coding.h"
#include "storage/recovery/bolt_format.h"
#include "storage/recovery/sha256.h"

namespace cairn::storage {
namespace {

// bbolt takes the page size of the machine that creates the file.
constexpr uint64_t kSmallestPageBytes = 1 << 10;
constexpr uint64_t kLargestPageBytes = 16 << 20;
constexpr uint64_t kHashedAtOnce = 1 << 20;

// An element of a page. The offsets count from the start of the page.
struct BoltElement {
  uint64_t key_at = 0;
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;  // only in a leaf
  bool is_bucket = false;    // only in a leaf
  uint64_t child = 0;        // only in a branch
};

BoltElement ElementOf(std::string_view page, bool is_leaf, size_t number) {
  const size_t at = bolt::kPageHeaderBytes + number * bolt::kElementBytes;
  const char* from = page.data() + at;
  if (!is_leaf) {
    return {.key_at = at + LoadLittle32(from),
            .key_bytes = LoadLittle32(from + 4),
            .child = LoadLittle64(from + 8)};
  }
  return {.key_at = at + LoadLittle32(from + 4),
          .key_bytes = LoadLittle32(from + 8),
          .value_bytes = LoadLittle32(from + 12),
          .is_bucket = (LoadLittle32(from) & bolt::kIsBucket) != 0};
}

bool IsSoundMetaPage(std::string_view page) {
  const uint64_t page_bytes = LoadLittle32(page.data() + bolt::kPageSizeAt);
  return LoadLittle64(page.data() + bolt::kChecksumAt) == bolt::MetaChecksum(page) &&
         std::has_single_bit(page_bytes) && page_bytes >= kSmallestPageBytes &&
         page_bytes <= kLargestPageBytes;
}

}  // namespace

// --- BoltCursor ---

BoltCursor::BoltCursor(const BoltFile& file, std::string_view bucket) : file_(file) {
  if (bucket.empty()) return;
  if (const uint64_t root = LoadLittle64(&bucket.front()); root != 0) {
    visited_.resize(file_.pages_);
    Descend(root);
  } else {
    // No page counts as existing, so an inline branch cannot lead anywhere.
    Push(0, std::string(bucket.substr(bolt::kBucketBytes)));
  }
}

bool BoltCursor::Fail(uint64_t id, std::string_view what) {
  status_ = file_.Damaged(id == 0 ? absl::StrCat("the page of a small bucket ", ToAbsl(what))
                                  : absl::StrCat("page ", id, " ", ToAbsl(what)));
  return false;
}

bool BoltCursor::Descend(uint64_t id) {
  const uint64_t pages = visited_.size();
  if (id < 2 || id >= pages) {
    status_ = file_.Damaged(absl::StrCat("a bucket refers to page ", id, ", which holds no data"));
    return false;
  }
  const uint64_t page_bytes = file_.page_bytes_;
  std::string page;
  status_ = file_.Read(id * page_bytes, page_bytes, &page);
  if (!status_.ok()) return false;
  if (LoadLittle64(page.data()) != id) return Fail(id, "has another page's number");
  const uint64_t span = uint64_t{1} + LoadLittle32(page.data() + 12);
  if (span > pages - id) return Fail(id, "continues beyond the last page");
  for (uint64_t each = id; each < id + span; ++each) {
    if (visited_[each]) return Fail(each, "occurs twice in a bucket");
    visited_[each] = true;
  }
  if (span > 1) status_ = file_.Read(id * page_bytes, span * page_bytes, &page);
  bytes_read_ += page.size();
  return status_.ok() && Push(id, std::move(page));
}

bool BoltCursor::Push(uint64_t id, std::string page) {
  if (page.size() < bolt::kPageHeaderBytes) return Fail(id, "is cut short");
  const uint32_t flags = LoadLittle32(page.data() + 8) & 0xffff;
  const size_t count = LoadLittle32(page.data() + 8) >> 16;
  if (flags != bolt::kLeaf && flags != bolt::kBranch) return Fail(id, "is neither a branch nor a leaf");
  const bool is_leaf = flags == bolt::kLeaf;
  if (!is_leaf && count == 0) return Fail(id, "is a branch without children");
  uint64_t end = bolt::kPageHeaderBytes + count * bolt::kElementBytes;
  if (end > page.size()) return Fail(id, "has more elements than it can hold");
  // bbolt packs the elements without gaps. A wrong size therefore shows even if it stays within the page.
  for (size_t number = 0; number < count; ++number) {
    const BoltElement element = ElementOf(page, is_leaf, number);
    if (element.key_at != end) return Fail(id, "has an element at a wrong offset");
    end += element.key_bytes + element.value_bytes;
    if (end > page.size()) return Fail(id, "has an element that ends outside it");
  }
  path_.push_back({.page = std::move(page), .id = id, .is_leaf = is_leaf, .count = count});
  return true;
}

bool BoltCursor::TakeRow(const Node& leaf, size_t element) {
  const std::string_view page = leaf.page;
  const BoltElement row = ElementOf(page, /*is_leaf=*/true, element);
  const std::string_view key = page.substr(row.key_at, row.key_bytes);
  if (key <= key_) return Fail(leaf.id, "has a key that is out of order");
  key_ = key;
  value_ = page.substr(row.key_at + row.key_bytes, row.value_bytes);
  is_bucket_ = row.is_bucket;
  return true;
}

bool BoltCursor::Next() {
  while (status_.ok() && !path_.empty()) {
    Node& node = path_.back();
    if (node.next == node.count) {
      path_.pop_back();
    } else if (node.is_leaf) {
      return TakeRow(node, node.next++);
    } else {
      Descend(ElementOf(node.page, /*is_leaf=*/false, node.next++).child);
    }
  }
  return false;
}

// --- BoltFile ---

BoltFile::BoltFile(std::string path) : path_(std::move(path)) {}

bool BoltFile::Recognizes(const std::string& path) {
  BoltFile file(path);
  file.file_ = FileDescriptor(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  return file.file_.valid() && !file.ReadMetaPages().empty();
}

absl::StatusOr<std::unique_ptr<BoltFile>> BoltFile::Open(const std::string& path, const Progress& progress) {
  std::unique_ptr<BoltFile> file(new BoltFile(path));
  uint64_t root = 0;
  absl::Status status = file->OpenAndLock();
  if (status.ok()) status = file->ChooseMetaPage(&root);
  if (status.ok()) status = file->CheckLength();
  if (status.ok()) status = file->CheckSha256(progress);
  if (status.ok()) status = file->ReadBuckets(root);
  if (!status.ok()) return status;
  return file;
}

absl::Status BoltFile::Damaged(std::string_view what) const {
  return absl::DataLossError(
      absl::StrCat(path_, " is damaged: ", ToAbsl(what), ". Use another copy, or save a new snapshot"));
}

absl::Status BoltFile::OpenAndLock() {
  file_ = FileDescriptor(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file_.valid()) return ErrnoStatus(errno, "opening", path_);
  // A running etcd holds an exclusive lock. Other errors come from file systems without locks.
  if (flock(file_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return absl::FailedPreconditionError(absl::StrCat(
        path_, " is locked, so etcd is running on it. Save a snapshot with: etcdctl snapshot save FILE"));
  }
  const off_t size = lseek(file_.get(), 0, SEEK_END);
  if (size < 0) return ErrnoStatus(errno, "reading", path_);
  bytes_ = static_cast<uint64_t>(size);
  return absl::OkStatus();
}

absl::Status BoltFile::Read(uint64_t offset, uint64_t bytes, std::string* out) const {
  out->resize(bytes);
  for (uint64_t done = 0; done < bytes;) {
    const ssize_t got =
        pread(file_.get(), out->data() + done, bytes - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return ErrnoStatus(errno, "reading", path_);
    if (got == 0) return Damaged("it is cut short");
    done += static_cast<uint64_t>(got);
  }
  return absl::OkStatus();
}

// Returns the meta pages that have the magic number. Page 0 may be damaged, so the search for page 1 tries
// every page size. A value in a later page can look like a meta page, so the search ends early.
std::vector<std::string> BoltFile::ReadMetaPages() const {
  std::vector<std::string> found;
  std::string page;
  const auto has_magic = [&](uint64_t offset) {
    return Read(offset, bolt::kMetaBytes, &page).ok() &&
           LoadLittle32(page.data() + bolt::kMagicAt) == bolt::kMagic;
  };
  if (has_magic(0)) {
    found.push_back(page);
    if (IsSoundMetaPage(page)) {
      if (has_magic(LoadLittle32(page.data() + bolt::kPageSizeAt))) found.push_back(page);
      return found;
    }
  }
  for (uint64_t offset = kSmallestPageBytes; offset <= kLargestPageBytes; offset *= 2) {
    if (!has_magic(offset)) continue;
    found.push_back(page);
    break;
  }
  return found;
}

absl::Status BoltFile::ChooseMetaPage(uint64_t* root) {
  std::vector<std::string> pages = ReadMetaPages();
  std::erase_if(pages, [](const std::string& page) { return !IsSoundMetaPage(page); });
  if (pages.empty()) return Damaged("it has no sound meta page");
  const std::string& newest = *std::ranges::max_element(
      pages, {}, [](const std::string& page) { return LoadLittle64(page.data() + bolt::kTransactionAt); });
  if (const uint32_t version = LoadLittle32(newest.data() + bolt::kVersionAt); version != bolt::kVersion) {
    return absl::FailedPreconditionError(absl::StrCat(path_, " has bbolt's format ", version,
                                                      ", and this cairn reads format 2. Use a newer cairn"));
  }
  page_bytes_ = LoadLittle32(newest.data() + bolt::kPageSizeAt);
  pages_ = LoadLittle64(newest.data() + bolt::kPageCountAt);
  *root = LoadLittle64(newest.data() + bolt::kRootAt);
  return *root == 0 ? Damaged("its meta page names no root") : absl::OkStatus();
}

absl::Status BoltFile::CheckLength() {
  if (pages_ > bytes_ / page_bytes_) {
    return Damaged(
        absl::StrCat("it is cut short and has ", bytes_ / page_bytes_, " of its ", pages_, " pages"));
  }
  ends_with_sha256_ = bytes_ % kSha256Alignment == kSha256Bytes;
  if (ends_with_sha256_ || bytes_ % kSha256Alignment == 0) return absl::OkStatus();
  return Damaged("it is cut short or has extra bytes at its end");
}

absl::Status BoltFile::CheckSha256(const Progress& progress) {
  const uint64_t content = bytes_ - (ends_with_sha256_ ? kSha256Bytes : 0);
  Sha256 sum;
  std::string part;
  for (uint64_t done = 0; done < content; done += part.size()) {
    if (absl::Status status = Read(done, std::min(content - done, kHashedAtOnce), &part); !status.ok()) {
      return status;
    }
    sum.Add(part);
    if (progress) progress(done + part.size(), bytes_);
  }
  sha256_ = sum.Finish();
  if (!ends_with_sha256_) return absl::OkStatus();
  if (absl::Status status = Read(content, kSha256Bytes, &part); !status.ok()) return status;
  return part == sha256_ ? absl::OkStatus() : Damaged("it does not match the SHA-256 at its end");
}

absl::Status BoltFile::ReadBuckets(uint64_t root) {
  std::string bucket(bolt::kBucketBytes, '\0');
  StoreLittle64(bucket.data(), root);
  BoltCursor rows(*this, bucket);
  while (rows.Next()) {
    if (!rows.is_bucket_ || rows.value().size() < bolt::kBucketBytes) {
      return Damaged("its list of buckets has an entry that is no bucket");
    }
    buckets_.emplace(rows.key(), rows.value());
  }
  return rows.status();
}

std::vector<std::string> BoltFile::BucketNames() const {
  std::vector<std::string> names;
  names.reserve(buckets_.size());
  for (const auto& [name, bucket] : buckets_) names.push_back(name);
  return names;
}

BoltCursor BoltFile::Rows(std::string_view bucket) const {
  const auto found = buckets_.find(bucket);
  return {*this, found == buckets_.end() ? std::string_view() : std::string_view(found->second)};
}

}  // namespace cairn::storage
