#include "server/core/node/log_feed.h"

#include <xxhash.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"
#include "server/core/kernel/client_status.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxLogFollowers = 4;
constexpr absl::Duration kMomentLength = absl::Milliseconds(10);
// The moments take 2 MiB at most. The log rarely keeps more entries.
constexpr size_t kMaxMoments = 65'536;
// Empty entries have no bytes, so bytes alone would not limit a part.
constexpr uint64_t kMaxPartEntries = 8192;

uint64_t ChecksumOfEntry(const raft::Entry& entry) {
  const std::string_view data = entry.data == nullptr ? std::string_view() : std::string_view(*entry.data);
  return XXH3_64bits(data.data(), data.size()) | 1;
}

absl::Status OtherHistory() {
  return absl::AbortedError("cairn: the cluster was founded again with the same id, and has another log");
}

}  // namespace

class LogFeed::Follower final : public LogFollower {
 public:
  Follower(LogFeed& feed, const LogPosition& position) : feed_(feed), position_(position) {}

  raft::LogIndex index() const { return position_.index; }

  absl::StatusOr<LogPart> Next(size_t max_bytes) override {
    if (feed_.context_.stopped) return StatusOf(ClientError::kStopped);
    if (feed_.integrity_.quarantined()) return absl::UnavailableError(feed_.integrity_.quarantine());
    LogPart part;
    absl::Status status = is_checked_ ? absl::OkStatus() : CheckPosition();
    if (status.ok()) status = Read(max_bytes, &part);
    part.waits_for_disk = absl::IsUnavailable(status);
    if (absl::IsOutOfRange(status)) {
      return absl::OutOfRangeError(
          absl::StrCat("cairn: this member's log no longer has entry ", position_.index.value() + 1));
    }
    if (!status.ok() && !part.waits_for_disk) return status;
    return part;
  }

 private:
  // A cluster that is founded again with the same members and token has the same id, but other entries.
  absl::Status CheckPosition() {
    storage::LogStore& log = feed_.log_;
    if (position_.index >= log.FirstIndex()) {
      const absl::StatusOr<std::vector<raft::Entry>> entries =
          log.Entries(position_.index, position_.index + 1, 1);
      if (!entries.ok()) return entries.status();
      const uint64_t checksum = ChecksumOfEntry(entries->front());
      if (position_.checksum != 0 && position_.checksum != checksum) return OtherHistory();
      position_.checksum = checksum;
    }
    const absl::StatusOr<raft::Term> term = log.TermAt(position_.index);
    if (!term.ok()) return term.status();
    is_checked_ = *term == position_.term;
    return is_checked_ ? absl::OkStatus() : OtherHistory();
  }

  absl::Status Read(size_t max_bytes, LogPart* part) {
    const raft::LogIndex last = std::min(feed_.store().applied_index(), position_.index + kMaxPartEntries);
    if (position_.index < last) {
      absl::StatusOr<std::vector<raft::Entry>> entries =
          feed_.log_.Entries(position_.index + 1, last + 1, max_bytes);
      if (!entries.ok()) return entries.status();
      part->entries = *std::move(entries);
      const raft::Entry& newest = part->entries.back();
      const auto behind = [this](raft::LogIndex index) {
        return std::ranges::upper_bound(feed_.moments_, index, {}, &LogMoment::index);
      };
      part->moments.assign(behind(position_.index), behind(newest.index));
      position_ = {position_.cluster_id, newest.index, newest.term, ChecksumOfEntry(newest)};
    }
    part->end = position_;
    return absl::OkStatus();
  }

  LogFeed& feed_;
  LogPosition position_;
  bool is_checked_ = false;
};

absl::StatusOr<std::shared_ptr<LogFollower>> LogFeed::Follow(const std::optional<LogPosition>& after) {
  const LogPosition now = {options_.cluster_id, store().applied_index(), store().applied_term()};
  const LogPosition position = after.value_or(now);
  if (position.cluster_id != now.cluster_id) {
    return absl::AbortedError(absl::StrCat("cairn: this member belongs to cluster ", FormatId(now.cluster_id),
                                           ", not to ", FormatId(position.cluster_id)));
  }
  if (position.index > now.index) return OtherHistory();
  std::erase_if(followers_, [](const std::weak_ptr<Follower>& follower) { return follower.expired(); });
  if (followers_.size() >= kMaxLogFollowers) {
    return absl::ResourceExhaustedError(
        absl::StrCat("cairn: ", kMaxLogFollowers, " backups follow this member already: use another member"));
  }
  auto follower = std::make_shared<Follower>(*this, position);
  followers_.push_back(follower);
  return std::shared_ptr<LogFollower>(std::move(follower));
}

std::optional<raft::LogIndex> LogFeed::read_by_all() const {
  std::optional<raft::LogIndex> read;
  for (const std::weak_ptr<Follower>& weak : followers_) {
    if (const auto follower = weak.lock())
      read = std::min(read.value_or(follower->index()), follower->index());
  }
  return read;
}

void LogFeed::OnApplied(absl::Duration now) {
  const LogMoment moment = {store().applied_index(), store().revision(), store().state_hash(), now};
  if (!moments_.empty() && now < moment_ends_at_) {
    moments_.back() = moment;
    return;
  }
  moment_ends_at_ = now + kMomentLength;
  if (moments_.size() == kMaxMoments) moments_.pop_front();
  moments_.push_back(moment);
}

}  // namespace cairn::server
