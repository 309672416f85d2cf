#include "server/api/etcd/snapshot_stream.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "server/core/kernel/write_holds.h"
#include "server/loop/ports.h"
#include "storage/recovery/backup_file.h"
#include "storage/recovery/etcd_export.h"

namespace cairn::server {
namespace {

constexpr size_t kPartBytes = 512 << 10;
// The shortest time from one part to the next. It leaves the machine room for other work, at 500 MiB/s.
constexpr absl::Duration kPartPause = absl::Milliseconds(1);

constexpr std::string_view kSnapshotPath = "/etcdserverpb.Maintenance/Snapshot";

enum class SnapshotForm : uint8_t { kCairn, kEtcd };

// Returns nullopt if the header names no form.
std::optional<SnapshotForm> FormAskedBy(const rpc::Call& call) {
  const std::string_view form = call.metadata().Find("cairn-snapshot-format").value_or("etcd");
  if (form == "cairn") return SnapshotForm::kCairn;
  return form == "etcd" ? std::optional(SnapshotForm::kEtcd) : std::nullopt;
}

struct SnapshotPart {
  absl::StatusOr<std::string> bytes = std::string();  // empty while the file is being prepared
  uint64_t remaining_bytes = 0;
};

template <typename Reader>
std::function<SnapshotPart()> PartsOf(std::shared_ptr<storage::SnapshotSource> source) {
  return [reader = std::make_shared<Reader>(std::move(source))] {
    SnapshotPart part{reader->Next(kPartBytes)};
    part.remaining_bytes = reader->remaining_bytes();
    return part;
  };
}

struct Limits {
  int under_way = 0;
};

// One call. Outlives its handler when the client goes while a part is being read.
class Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(DoorContextPtr door, rpc::CallPtr call, SnapshotForm form, std::shared_ptr<Limits> limits)
      : door_(std::move(door)), call_(std::move(call)), form_(form), limits_(std::move(limits)) {
    ++limits_->under_way;
  }
  ~Transfer() {
    busy_ = exports_ = false;  // The loop may be ending.
    LetGo();
  }

  void Start() {
    if (std::exchange(started_, true)) return;
    WriteHolds* const holds = door_->options().holds;
    if (holds == nullptr || !holds->is_held()) return Take();
    // A regular backup must not stay at the moment at which this member's hold began.
    holds->AskIfRescueIsNeeded([self = shared_from_this()](bool is_needed) {
      if (self->closed_) return;
      if (is_needed) return self->Take();
      self->Fail(absl::UnavailableError(
          "cairn: this member stores no writes, so its data is old: take the snapshot from another member"));
    });
  }

  void OnWritable() { SendPart(); }

  void RefuseMessage() {
    Close();
    call_->Finish(GrpcCode::kInternal, "the message is no etcdserverpb.SnapshotRequest");
  }

  // The call is over, though what was sent may still wait for a client that takes nothing.
  void Close() {
    closed_ = true;
    stall_.reset();
    next_read_.reset();
    LetGo();
  }

 private:
  void Take() {
    busy_ = true;
    door_->kernel().TakeSnapshot(
        call_->caller(),
        [self = shared_from_this()](absl::StatusOr<std::shared_ptr<storage::SnapshotSource>> source) {
          self->busy_ = false;
          if (self->closed_) return self->LetGo();
          if (!source.ok()) return self->Fail(source.status());
          self->Begin(*std::move(source));
        });
  }

  void Begin(std::shared_ptr<storage::SnapshotSource> source) {
    exports_ = form_ == SnapshotForm::kEtcd;
    reader_ = exports_ ? PartsOf<storage::EtcdExport>(std::move(source))
                       : PartsOf<storage::BackupReader>(std::move(source));
    ArmStall();
    ReadPart();
  }

  // Of the files, and of the place among those under way.
  void LetGo() {
    if (busy_) return;  // once that has ended
    if (std::exchange(exports_, false)) {
      // An unfinished export closes a database, which blocks.
      door_->kernel().loop().Offload([reader = std::move(reader_)]() mutable { reader = nullptr; }, [] {});
    }
    reader_ = nullptr;
    if (limits_ != nullptr) --std::exchange(limits_, nullptr)->under_way;
  }

  void ReadPartInTime() {
    const absl::Duration now = door_->kernel().loop().Now();
    if (now >= next_at_) return ReadPart();
    next_read_ = door_->kernel().loop().After(next_at_ - now, [this] { ReadPart(); });
  }

  void ReadPart() {
    next_at_ = std::max(next_at_, door_->kernel().loop().Now()) + kPartPause;
    const auto part = std::make_shared<SnapshotPart>();
    busy_ = true;
    // What runs off the loop must not hold the call, whose last handle goes on the loop.
    door_->kernel().loop().Offload([reader = &reader_, part] { *part = (*reader)(); },
                                   [self = shared_from_this(), part] {
                                     self->busy_ = false;
                                     if (self->closed_) return self->LetGo();
                                     if (!part->bytes.ok()) return self->Fail(part->bytes.status());
                                     if (part->bytes->empty()) {
                                       self->ArmStall();
                                       return self->ReadPartInTime();
                                     }
                                     self->ready_ = std::move(*part);
                                     self->SendPart();
                                   });
  }

  void SendPart() {
    if (closed_ || !ready_ || !call_->writable()) return;
    const bool last = ready_->remaining_bytes == 0;
    etcdserverpb::SnapshotResponse response;
    response.set_remaining_bytes(ready_->remaining_bytes);
    response.set_blob(*std::move(ready_->bytes));
    response.set_version(door_->options().api_version);
    ready_.reset();
    // Before anything is sent, which may end the call.
    if (!last) {
      ArmStall();
      ReadPartInTime();
    }
    call_->Send(response);
    if (!last || closed_) return;
    if (door_->options().on_snapshot_sent) door_->options().on_snapshot_sent();
    Close();
    call_->Finish();
  }

  void ArmStall() {
    stall_ = door_->kernel().loop().After(door_->options().snapshot_stall_timeout, [this] {
      Fail(absl::UnavailableError("cairn: nothing of the snapshot was taken for a while: ask again"));
    });
  }

  void Fail(const absl::Status& status) {
    Close();
    const absl::string_view message = status.message();
    call_->Finish(static_cast<GrpcCode>(status.code()), {message.data(), message.size()});
  }

  const DoorContextPtr door_;
  const rpc::CallPtr call_;
  const SnapshotForm form_;
  std::shared_ptr<Limits> limits_;        // null once it has let go
  std::function<SnapshotPart()> reader_;  // used off the loop while a part is read
  bool busy_ = false;                     // the snapshot is being taken, or a part read
  std::optional<SnapshotPart> ready_;     // read, not sent yet
  std::unique_ptr<Timer> stall_;
  std::unique_ptr<Timer> next_read_;
  absl::Duration next_at_;  // when the next part may be read, on the loop's clock
  bool exports_ = false;    // reader_ makes etcd's form
  bool started_ = false;
  bool closed_ = false;
};

class SnapshotStream final : public rpc::StreamHandler {
 public:
  explicit SnapshotStream(std::shared_ptr<Transfer> transfer) : transfer_(std::move(transfer)) {}
  ~SnapshotStream() override { transfer_->Close(); }

  // The request has no fields, and is followed by nothing.
  void OnMessage(std::string_view message) override {
    if (!etcdserverpb::SnapshotRequest().ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return transfer_->RefuseMessage();
    }
    transfer_->Start();
  }
  void OnHalfClose() override { transfer_->Start(); }
  void OnCancel(rpc::CancelReason) override { transfer_->Close(); }
  void OnWritable() override { transfer_->OnWritable(); }

 private:
  const std::shared_ptr<Transfer> transfer_;
};

}  // namespace

void RegisterSnapshotStream(rpc::Server& server, const DoorContextPtr& door) {
  server.AddStream(
      kSnapshotPath, Rule::kClusterBackup,
      [door, limits = std::make_shared<Limits>()](rpc::CallPtr call) -> std::unique_ptr<rpc::StreamHandler> {
        if (door->Refused(*call, OnLearner::kServed)) return nullptr;
        const std::optional<SnapshotForm> form = FormAskedBy(*call);
        if (!form) {
          call->Finish(GrpcCode::kInvalidArgument,
                       "cairn: set the header cairn-snapshot-format to cairn or etcd");
          return nullptr;
        }
        if (limits->under_way >= door->options().max_snapshot_streams) {
          call->Finish(GrpcCode::kResourceExhausted,
                       "cairn: too many snapshots are being taken from this member (limit " +
                           std::to_string(door->options().max_snapshot_streams) + "): ask again later");
          return nullptr;
        }
        return std::make_unique<SnapshotStream>(
            std::make_shared<Transfer>(door, std::move(call), *form, limits));
      });
}

}  // namespace cairn::server
