#include "storage/recovery/backup_retention.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <span>
#include <vector>

#include "storage/disk/file_util.h"
#include "storage/recovery/backup_file.h"
#include "storage/recovery/backup_folder.h"

namespace cairn::storage {
namespace {

// `base` belongs to the last of `chains`. Bases come before their segments, so that a crash leaves no base
// without its log.
std::vector<std::string> FilesBefore(std::span<const Chain> chains, const BaseFile& base) {
  std::vector<std::string> files;
  for (const Chain& chain : chains) {
    const bool is_own = &chain == &chains.back();
    for (const BaseFile& older : chain.bases) {
      if (&older == &base) break;
      files.push_back(older.path);
    }
    size_t count = 0;
    for (const SegmentFile& segment : chain.segments) {
      if (is_own && (segment.last > base.index || (segment.last == base.index && segment.time >= base.time)))
        break;
      ++count;
    }
    // The last of these segments can hold the only moment from before the base's time.
    if (is_own && count > 0) --count;
    for (size_t i = 0; i < count; ++i) files.push_back(chain.segments[i].path);
  }
  return files;
}

absl::Status RemoveBackupFiles(const std::vector<std::string>& files, std::span<const Chain> emptied) {
  for (const std::string& file : files) {
    if (unlink(file.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, "removing", file);
  }
  // A chain's folder stays if it holds other files.
  for (const Chain& chain : emptied) rmdir(chain.path.c_str());
  return absl::OkStatus();
}

absl::Status RemoveBeforeOldestBase(std::span<const Chain> chains, absl::Time oldest_kept,
                                    std::set<std::string>* damaged_bases) {
  for (; !chains.empty(); chains = chains.first(chains.size() - 1)) {
    const std::vector<BaseFile>& bases = chains.back().bases;
    for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
      if (base->time > oldest_kept || damaged_bases->contains(base->path)) continue;
      const std::vector<std::string> files = FilesBefore(chains, *base);
      if (files.empty() || ExtractBackup(base->path, "", nullptr).ok())
        return RemoveBackupFiles(files, chains.first(chains.size() - 1));
      damaged_bases->insert(base->path);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RemoveOldBackups(const std::string& folder, absl::Time oldest_kept,
                              std::set<std::string>* damaged_bases) {
  const absl::StatusOr<std::vector<Chain>> listed = ListChains(folder);
  if (!listed.ok()) return listed.status();
  // Each replaced cluster ages like a backup that has stopped, and so keeps its last base.
  absl::Status status;
  for (std::span<const Chain> rest = *listed; !rest.empty();) {
    const auto count =
        static_cast<size_t>(std::ranges::find_if(rest, &Chain::is_replaced) - rest.begin()) + 1;
    const std::span<const Chain> of_cluster = rest.first(std::min(count, rest.size()));
    status.Update(RemoveBeforeOldestBase(of_cluster, oldest_kept, damaged_bases));
    rest = rest.subspan(of_cluster.size());
  }
  return status;
}

absl::StatusOr<bool> RemoveExpiredLog(const std::string& folder, absl::Time oldest_kept) {
  const absl::StatusOr<std::vector<Chain>> chains = ListChains(folder);
  if (!chains.ok()) return chains.status();
  const auto chain =
      std::find_if(chains->rbegin(), chains->rend(), [](const Chain& one) { return !one.bases.empty(); });
  if (chain == chains->rend() || chain->is_replaced) return false;
  const BaseFile& base = chain->bases.back();
  // The newest segment goes first, so that a crash leaves a log without a gap. The first segment behind the
  // base stays, because a restore needs one of its moments.
  std::vector<std::string> files;
  for (auto segment = chain->segments.rbegin(); segment != chain->segments.rend(); ++segment) {
    if (segment->time > oldest_kept) return false;
    const auto earlier = std::next(segment);
    if (earlier == chain->segments.rend() || earlier->last < base.index || earlier->time < base.time) break;
    files.push_back(segment->path);
  }
  if (files.empty() || !ExtractBackup(base.path, "", nullptr).ok()) return false;
  if (absl::Status status = RemoveBackupFiles(files, {}); !status.ok()) return status;
  return true;
}

}  // namespace cairn::storage
