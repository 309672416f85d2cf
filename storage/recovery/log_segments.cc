#include "storage/recovery/log_segments.h"

#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <string_view>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "storage/disk/file_util.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

constexpr std::string_view kSegmentMagic = "CAIRNLOG";
constexpr uint32_t kSegmentFormat = 1;
constexpr size_t kSegmentHeaderBytes = 12;
constexpr size_t kSegmentChecksumBytes = 8;
// Larger segments are not worth writing twice.
constexpr size_t kSmallSegmentBytes = 256 << 10;
constexpr size_t kJoinedBytes = 4 << 20;

std::string EncodeSegment(const internal::LogSegment& segment) {
  std::string bytes(kSegmentMagic);
  bytes.reserve(kSegmentHeaderBytes + segment.ByteSizeLong() + kSegmentChecksumBytes);
  bytes.resize(kSegmentHeaderBytes);
  StoreLittle32(bytes.data() + kSegmentMagic.size(), kSegmentFormat);
  segment.AppendToString(&bytes);
  const size_t checked = bytes.size();
  bytes.resize(checked + kSegmentChecksumBytes);
  StoreLittle64(bytes.data() + checked, XXH3_64bits(bytes.data(), checked));
  return bytes;
}

uint64_t IndexBefore(const internal::LogSegment& segment) {
  return segment.last_index() - static_cast<uint64_t>(segment.entries_size());
}

std::string PathOfSegment(const std::string& chain, absl::Time time, const internal::LogSegment& segment) {
  return SegmentPath(chain, time, IndexBefore(segment), segment.last_index());
}

void DropBefore(uint64_t index, internal::LogSegment* segment) {
  segment->mutable_entries()->DeleteSubrange(0, static_cast<int>(index - IndexBefore(*segment)));
  int old = 0;
  while (old < segment->moments_size() && segment->moments(old).index() < index) ++old;
  segment->mutable_moments()->DeleteSubrange(0, old);
}

}  // namespace

absl::StatusOr<internal::LogSegment> ReadSegment(const SegmentFile& file) {
  const absl::StatusOr<std::string> bytes = ReadFile(file.path);
  if (!bytes.ok()) return bytes.status();
  const auto damaged = [&file](const char* why) {
    return absl::DataLossError(absl::StrCat(file.path, " is damaged: ", why));
  };
  if (bytes->size() < kSegmentHeaderBytes + kSegmentChecksumBytes) return damaged("it is cut short");
  const size_t checked = bytes->size() - kSegmentChecksumBytes;
  if (!bytes->starts_with(kSegmentMagic) ||
      LoadLittle64(bytes->data() + checked) != XXH3_64bits(bytes->data(), checked)) {
    return damaged("it does not match its checksum");
  }
  if (const uint32_t format = LoadLittle32(bytes->data() + kSegmentMagic.size()); format > kSegmentFormat) {
    return absl::FailedPreconditionError(absl::StrCat(file.path, " has format ", format,
                                                      ", and this build reads up to ", kSegmentFormat,
                                                      ": use a newer cairn"));
  }
  internal::LogSegment segment;
  if (!segment.ParseFromArray(bytes->data() + kSegmentHeaderBytes,
                              static_cast<int>(checked - kSegmentHeaderBytes)) ||
      segment.last_index() != file.last || IndexBefore(segment) != file.after) {
    return damaged("it does not hold the entries that its name promises");
  }
  return segment;
}

absl::StatusOr<uint64_t> SegmentWriter::Write(const internal::LogSegment& segment, absl::Time now) {
  const std::string bytes = EncodeSegment(segment);
  const bool is_small = bytes.size() < kSmallSegmentBytes;
  if (!is_small) Join();
  // The names of an idle cluster's segments differ only in their times.
  const absl::Time time =
      std::max(absl::FromUnixMillis(absl::ToUnixMillis(now)), last_time_ + absl::Milliseconds(1));
  std::string path = PathOfSegment(chain_, time, segment);
  if (absl::Status status = WriteFileDurably(path, bytes); !status.ok()) return status;
  last_time_ = time;
  if (is_small) {
    small_files_.push_back(std::move(path));
    joined_.MergeFrom(segment);
    joined_bytes_ += bytes.size();
    if (small_files_.size() >= kJoinedSegments || joined_bytes_ >= kJoinedBytes) Join();
  }
  return bytes.size();
}

// After a failure or a crash, the small files stay. Readers accept the overlap.
void SegmentWriter::Join() {
  // The joined file can have the name of the last small file, which it then replaces.
  const std::string path = PathOfSegment(chain_, last_time_, joined_);
  if (small_files_.size() > 1 && WriteFileDurably(path, EncodeSegment(joined_)).ok()) {
    for (const std::string& file : small_files_) {
      if (file != path) unlink(file.c_str());
    }
  }
  small_files_.clear();
  joined_ = {};
  joined_bytes_ = 0;
}

absl::StatusOr<std::optional<internal::LogSegment>> SegmentReader::Next() {
  if (std::optional<internal::LogSegment> segment = ReadNext()) return segment;
  // The writer may have joined the files since they were listed.
  absl::StatusOr<Chain> chain = ListChain(chain_.path);
  if (!chain.ok()) return chain.status();
  chain_ = *std::move(chain);
  next_ = 0;
  if (std::optional<internal::LogSegment> segment = ReadNext()) return segment;

  if (!obstacle_.ok()) return obstacle_;
  const auto later =
      std::ranges::find_if(chain_.segments, [this](const SegmentFile& file) { return file.after > index_; });
  if (later == chain_.segments.end()) return std::optional<internal::LogSegment>();
  return absl::DataLossError(absl::StrCat("a segment is missing in ", chain_.path,
                                          ": no file holds the log entries ", index_ + 1, " to ",
                                          later->after));
}

std::optional<internal::LogSegment> SegmentReader::ReadNext() {
  while (next_ < chain_.segments.size()) {
    const SegmentFile& file = chain_.segments[next_++];
    if (file.after > index_ || file.last < index_) continue;
    if (read_.has_value() && std::tie(file.last, file.time) <= std::tie(read_->last, read_->time)) continue;
    absl::StatusOr<internal::LogSegment> segment = ReadSegment(file);
    if (segment.ok()) {
      DropBefore(index_, &*segment);
      index_ = file.last;
      read_ = file;
      obstacle_ = absl::OkStatus();
      return *std::move(segment);
    }
    if (absl::IsNotFound(segment.status())) continue;
    if (file.last > index_) obstacle_ = segment.status();
    if (std::ranges::find(damage_, segment.status()) == damage_.end()) damage_.push_back(segment.status());
  }
  return std::nullopt;
}

}  // namespace cairn::storage
