#include "tests/simulation/room_world.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "tests/simulation/judge.h"

namespace cairn::sim {
namespace {

constexpr uint64_t kKeysOfWrite = 8;
constexpr uint64_t kPlentyOfRoom = uint64_t{100} << 30;

}  // namespace

// By the manual, writes stop when a third of a small volume is free, and resume at a quarter more than that.
class RoomWorld::Disk final : public server::Volume {
 public:
  Disk(Member& member, uint64_t usable) : member_(member), total_(usable * 155 / 100) {}

  absl::StatusOr<server::VolumeSpace> Measure() override {
    return server::VolumeSpace{total_, Free(), reserve_};
  }
  absl::Status MakeReserve(uint64_t bytes) override {
    reserve_ = bytes;
    return absl::OkStatus();
  }
  absl::Status DropReserve() override { return MakeReserve(0); }

  void Fill(double share) {
    foreign_ += Free() - static_cast<uint64_t>(share * static_cast<double>(total_) / 3);
  }
  uint64_t Missing() const { return total_ * 5 / 12 - Free() - reserve_; }

 private:
  uint64_t Free() const {
    const uint64_t state = member_.running() ? member_.store().disk_bytes() : 0;
    return total_ - std::min(total_, state + foreign_ + reserve_);
  }

  Member& member_;
  const uint64_t total_;
  uint64_t reserve_ = 0;
  uint64_t foreign_ = 0;
};

RoomWorld::RoomWorld(uint64_t seed, const Wishes& wishes)
    : dice_(seed),
      scarce_(wishes.scarce.value_or(static_cast<Scarce>(seed % 3))),
      all_are_small_(wishes.all_are_small.value_or(dice_.Chance(0.5))),
      has_hard_retention_(wishes.has_hard_retention) {
  members_ = MakeFounders(dice_.Chance(0.25) ? 5 : 3, scheduler_, network_, dice_);
  for (size_t member = 0; member < members_.size(); ++member) {
    const uint64_t disk = IsSmall(member, Scarce::kDisk) ? kRoom * DiskOfWrite() : kPlentyOfRoom;
    disks_.push_back(std::make_shared<Disk>(*members_[member], disk));
  }
  guards_.resize(members_.size());
  peak_memory_.resize(members_.size());
  for (size_t member = 0; member < members_.size(); ++member) Start(member);
  Pass(absl::Seconds(5));
}

RoomWorld::~RoomWorld() {
  for (size_t member = 0; member < members_.size(); ++member) Kill(member, /*silent=*/false);
}

std::string RoomWorld::Miss(const std::string& what) const {
  constexpr const char* kNames[] = {"quota", "disk", "memory"};
  return absl::StrCat(what, " (", all_are_small_ ? "all" : "one", " of ", members_.size(), " short of ",
                      kNames[static_cast<size_t>(scarce_)], ", current data ", grown_ * 100 / kRoom, " %)");
}

uint64_t RoomWorld::DiskOfWrite() const { return kKeysOfWrite * (48 + key_bytes_ + value_bytes_); }

uint64_t RoomWorld::MemoryOfWrite() const { return kKeysOfWrite * (88 + key_bytes_); }

uint64_t RoomWorld::UsedMemory(size_t member) {
  const storage::Store& store = members_[member]->store();
  const auto current = static_cast<int64_t>(store.key_count() / kKeysOfWrite);
  const int64_t history =
      store.revision().value() - std::max(current + 1, store.physically_compacted_revision().value());
  const uint64_t used = static_cast<uint64_t>(current + history) * MemoryOfWrite();
  uint64_t& peak = peak_memory_[member];
  peak = std::max(peak, used);
  return memory_of_buffers_ + used + (peak - used) * percent_kept_by_allocator_ / 100;
}

void RoomWorld::Start(size_t member) {
  server::GuardOptions options;
  options.auto_compaction.is_soft = !has_hard_retention_;
  if (IsSmall(member, Scarce::kQuota))
    options.quota_backend_bytes = static_cast<int64_t>(kRoom * DiskOfWrite());
  // By the manual, writes stop at 90 % of the limit.
  const uint64_t limit = IsSmall(member, Scarce::kMemory)
                             ? (memory_of_buffers_ + kRoom * MemoryOfWrite()) * 10 / 9
                             : kPlentyOfRoom;
  options.memory = {[this, member] { return UsedMemory(member); }, [limit] { return limit; }};
  peak_memory_[member] = 0;
  members_[member]->Start();
  options.queries = &members_[member]->node().queries();
  guards_[member] = std::make_unique<server::Guard>(options, members_[member]->node(), disks_[member], log_);
  members_[member]->node().SetAdmission(guards_[member].get());
  guards_[member]->Start();
}

void RoomWorld::Kill(size_t member, bool silent) {
  if (!members_[member]->running()) return;
  members_[member]->node().SetAdmission(nullptr);
  guards_[member].reset();
  members_[member]->Crash(silent);
}

void RoomWorld::Pass(absl::Duration time) {
  bool is_over = false;
  scheduler_.After(time, [&is_over] { is_over = true; });
  while (!is_over && scheduler_.RunNext()) {
  }
}

Member& RoomWorld::AnyMember() {
  for (;;) {
    Member& member = *members_[dice_.Below(members_.size())];
    if (member.running() && !member.paused()) return member;
  }
}

ClientError RoomWorld::Do(internal::Command command) {
  std::optional<ClientError> answer;
  AnyMember().node().Propose(Caller::Anonymous(), std::move(command),
                             [&answer](storage::Result&& result) { answer = result.error; });
  while (!answer.has_value()) scheduler_.RunNext();
  return *answer;
}

ClientError RoomWorld::Write(int64_t number) {
  internal::Command command;
  for (uint64_t i = 0; i < kKeysOfWrite; ++i) {
    etcdserverpb::PutRequest& put = *command.mutable_txn()->add_success()->mutable_request_put();
    put.set_key(absl::StrCat(number, "/", i));
    put.mutable_key()->resize(key_bytes_, 'k');
    put.mutable_value()->assign(value_bytes_, 'v');
  }
  // A writer takes about 1 % of the room in a second, so it does not outrun a compaction.
  Pass(absl::Milliseconds(250));
  return Do(std::move(command));
}

ClientError RoomWorld::Grow() {
  const ClientError error = Write(grown_);
  if (error == ClientError::kOk) ++grown_;
  return error;
}

ClientError RoomWorld::Rewrite() { return Write(0); }

bool RoomWorld::HasAllHistory() {
  etcdserverpb::RangeRequest request;
  request.set_key("0/");
  request.set_revision(2);
  std::optional<ClientError> answer;
  AnyMember().node().Range(Caller::Anonymous(), request,
                           [&answer](storage::Result&& result) { answer = result.error; });
  while (!answer.has_value()) scheduler_.RunNext();
  return answer == ClientError::kOk;
}

void RoomWorld::Elect() {
  const auto leader = static_cast<size_t>(AnyMember().node().leader().value() - 1);
  if (dice_.Chance(0.5)) {
    members_.at(leader)->node().HandOver([] {});
  } else {
    Kill(leader, /*silent=*/false);
    Pass(absl::Seconds(1));
    Start(leader);
  }
  Pass(absl::Seconds(5));
}

void RoomWorld::LoseSmallMember() {
  dice_.Below(3) == 0 ? members_[0]->Pause() : Kill(0, /*silent=*/dice_.Chance(0.5));
}

void RoomWorld::RestartSmallMember() {
  Kill(0, /*silent=*/false);
  Start(0);
}

void RoomWorld::FillDisk(double share) { disks_[0]->Fill(share); }

double RoomWorld::WritesAboveDiskMark() {
  return static_cast<double>(disks_[0]->Missing()) / static_cast<double>(DiskOfWrite());
}

}  // namespace cairn::sim
