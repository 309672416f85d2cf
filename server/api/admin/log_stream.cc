#include "server/api/admin/log_stream.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "proto/parse.h"
#include "server/core/kernel/client_status.h"
#include "server/loop/ports.h"

namespace cairn::server {
namespace {

// The client gives up a stream on which no whole message arrives. The parts therefore start small, and grow
// only while the client keeps up.
constexpr size_t kSmallestLogPart = 32 << 10;
constexpr size_t kLargestLogPart = 1 << 20;
constexpr absl::Duration kLogInterval = absl::Milliseconds(100);
constexpr absl::Duration kCatchUpPause = absl::Milliseconds(2);
// A stream keeps the log from being cut, so a client that reads nothing loses its stream.
constexpr absl::Duration kLogStallLimit = absl::Seconds(10);
// A member that is cut off, or whose disk stalls, misses writes without knowing it. Only a linearizable
// barrier shows that. After this time or an election timeout without one, the client must ask another member.
constexpr absl::Duration kLongestBarrier = absl::Seconds(1);

std::optional<LogPosition> PositionOf(const v1::FollowLogRequest& request) {
  if (!request.has_after()) return std::nullopt;
  const v1::LogPosition& after = request.after();
  return LogPosition{after.cluster_id(), raft::LogIndex(after.index()), raft::Term(after.term()),
                     after.checksum()};
}

v1::FollowLogResponse ResponseOf(const LogPart& part, absl::Duration now) {
  v1::FollowLogResponse response;
  for (const raft::Entry& entry : part.entries) {
    v1::LogEntry& out = *response.add_entries();
    out.set_term(entry.term.value());
    out.set_changes_configuration(entry.type == raft::EntryType::kConfChange);
    if (entry.data != nullptr) out.set_data(*entry.data);
  }
  for (const LogMoment& moment : part.moments) {
    v1::LogMoment& out = *response.add_moments();
    out.set_index(moment.index.value());
    out.set_revision(moment.revision.value());
    out.set_state_hash(moment.state_hash);
    out.set_age_ms(absl::ToInt64Milliseconds(now - moment.at));
  }
  v1::LogPosition& end = *response.mutable_end();
  end.set_cluster_id(part.end.cluster_id);
  end.set_index(part.end.index.value());
  end.set_term(part.end.term.value());
  end.set_checksum(part.end.checksum);
  return response;
}

// One call. Its handler owns it.
class LogTransfer : public std::enable_shared_from_this<LogTransfer> {
 public:
  LogTransfer(Kernel& kernel, absl::Duration election_timeout, rpc::CallPtr call)
      : kernel_(kernel),
        longest_barrier_(std::max(kLongestBarrier, election_timeout)),
        call_(std::move(call)) {}

  void Start(std::string_view message) {
    if (std::exchange(started_, true)) return;
    v1::FollowLogRequest request;
    if (!ParseRequest(message, &request))
      return Fail(absl::InvalidArgumentError("cairn: the message is not a FollowLogRequest"));
    kernel_.FollowLog(call_->caller(), PositionOf(request),
                      [weak = weak_from_this()](absl::StatusOr<std::shared_ptr<LogFollower>> follower) {
                        const std::shared_ptr<LogTransfer> self = weak.lock();
                        if (self == nullptr || self->closed_) return;
                        if (!follower.ok()) return self->Fail(follower.status());
                        self->follower_ = *std::move(follower);
                        self->sent_at_ = self->kernel_.loop().Now();
                        self->Send();
                      });
  }

  void OnWritable() {
    if (waits_for_client_ && !closed_) SendAfter(kCatchUpPause);
  }

  // The member is about to stop. The client gets the newest entries first.
  void Stop() {
    if (follower_ != nullptr) Send();
    Fail(StatusOf(ClientError::kStopped));
  }

  void Close() {
    closed_ = true;
    timer_.reset();
    follower_.reset();
  }

 private:
  void SendAfter(absl::Duration pause) {
    timer_ = kernel_.loop().After(pause, [this] { shared_from_this()->Send(); });
  }

  void Send() {
    const absl::Duration now = kernel_.loop().Now();
    waits_for_client_ = !call_->writable();
    if (waits_for_client_) {
      if (const size_t queued = call_->queued_bytes(); std::exchange(queued_, queued) > queued)
        read_at_ = now;
      if (now - std::max(sent_at_, read_at_) < kLogStallLimit) return SendAfter(kLogInterval);
      return Fail(absl::UnavailableError("cairn: the client has stopped reading the log: ask again"));
    }
    const bool is_slow = now - sent_at_ > 4 * kLogInterval;
    absl::StatusOr<LogPart> part = follower_->Next(part_bytes_);
    if (!part.ok()) return Fail(part.status());
    if (part->waits_for_disk) return SendAfter(kCatchUpPause);

    const storage::StoreStatus& store = kernel_.store_status();
    const bool has_all = part->end.index == store.applied_index();
    const bool up_to_date = std::exchange(is_confirmed_, false) && has_all;
    if (up_to_date)
      part->moments.push_back({part->end.index, store.revision(), kernel_.GetIntegrity().state_hash, now});
    v1::FollowLogResponse response = ResponseOf(*part, now);
    response.set_level(storage::NumberOf(store.level()));
    response.set_up_to_date(up_to_date);
    if (!std::exchange(has_sent_, true)) {
      for (const MemberInfo& member : kernel_.Members()) {
        if (member.incarnation != 0)
          (*response.mutable_incarnations())[member.id.value()] = member.incarnation;
      }
    }
    sent_at_ = now;
    if (is_slow || has_all) {
      part_bytes_ = std::max(part_bytes_ / 2, kSmallestLogPart);
    } else if (call_->queued_bytes() == 0) {
      part_bytes_ = std::min(part_bytes_ * 2, kLargestLogPart);
    }
    // Sending can end the call, so the timer is set first.
    SendAfter(has_all ? kLogInterval : kCatchUpPause);
    call_->Send(response);
    if (closed_) return;
    if (!asked_at_.has_value()) return Confirm(now);
    if (has_all && now - *asked_at_ > longest_barrier_)
      Fail(absl::UnavailableError("cairn: this member is behind its cluster, or has no quorum"));
  }

  void Confirm(absl::Duration now) {
    asked_at_ = now;
    kernel_.LinearizableBarrier(call_->caller(), [weak = weak_from_this()](ClientError error) {
      const std::shared_ptr<LogTransfer> self = weak.lock();
      if (self == nullptr) return;
      if (error != ClientError::kOk) return self->Fail(StatusOf(error));
      self->asked_at_.reset();
      self->is_confirmed_ = true;
    });
  }

  void Fail(const absl::Status& status) {
    if (closed_) return;
    Close();
    const absl::string_view message = status.message();
    call_->Finish(static_cast<GrpcCode>(status.code()), {message.data(), message.size()});
  }

  Kernel& kernel_;
  const absl::Duration longest_barrier_;
  const rpc::CallPtr call_;
  std::shared_ptr<LogFollower> follower_;
  std::unique_ptr<Timer> timer_;
  size_t part_bytes_ = kSmallestLogPart;
  absl::Duration sent_at_;
  size_t queued_ = 0;                       // at the last look while the client was behind
  absl::Duration read_at_;                  // when that number last fell
  std::optional<absl::Duration> asked_at_;  // of the barrier that is under way
  // A barrier has ended since the last message. Kernel::FollowLog passes the first barrier.
  bool is_confirmed_ = true;
  bool started_ = false;
  bool has_sent_ = false;
  bool waits_for_client_ = false;
  bool closed_ = false;
};

class LogStream final : public rpc::StreamHandler {
 public:
  explicit LogStream(std::shared_ptr<LogTransfer> transfer) : transfer_(std::move(transfer)) {}
  ~LogStream() override { transfer_->Close(); }

  void OnMessage(std::string_view message) override { transfer_->Start(message); }
  void OnHalfClose() override { transfer_->Start(""); }
  void OnCancel(rpc::CancelReason) override { transfer_->Close(); }
  void OnWritable() override { transfer_->OnWritable(); }

 private:
  const std::shared_ptr<LogTransfer> transfer_;
};

class LogStreams final : public Api {
 public:
  std::unique_ptr<rpc::StreamHandler> Open(Kernel& kernel, absl::Duration election_timeout,
                                           rpc::CallPtr call) {
    const auto transfer = std::make_shared<LogTransfer>(kernel, election_timeout, std::move(call));
    if (stopped_) {
      transfer->Stop();
      return nullptr;
    }
    // Erasing only at full capacity keeps a crowd of calls linear.
    if (transfers_.size() == transfers_.capacity())
      std::erase_if(transfers_, [](const std::weak_ptr<LogTransfer>& other) { return other.expired(); });
    transfers_.push_back(transfer);
    return std::make_unique<LogStream>(transfer);
  }

  void Stop() override {
    stopped_ = true;
    for (const std::weak_ptr<LogTransfer>& weak : std::exchange(transfers_, {})) {
      if (const std::shared_ptr<LogTransfer> transfer = weak.lock()) transfer->Stop();
    }
  }

 private:
  std::vector<std::weak_ptr<LogTransfer>> transfers_;
  bool stopped_ = false;
};

}  // namespace

std::unique_ptr<Api> RegisterLogStream(rpc::Server& server, Kernel& kernel, absl::Duration election_timeout) {
  auto streams = std::make_unique<LogStreams>();
  server.AddStream("/cairn.v1.Admin/FollowLog", Rule::kClusterBackup,
                   [&open = *streams, &kernel, election_timeout](rpc::CallPtr call) {
                     return open.Open(kernel, election_timeout, std::move(call));
                   });
  return streams;
}

}  // namespace cairn::server
