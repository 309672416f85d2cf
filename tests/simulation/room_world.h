// A cluster with the production guards, in which the quota, a disk or the memory is small.
//
// All writes have the same size, and kRoom of them fit before the manual lets a member refuse growth. The
// world computes the use of memory itself, so the store's estimates are on trial too.
#ifndef CAIRN_TESTS_SIMULATION_ROOM_WORLD_H_
#define CAIRN_TESTS_SIMULATION_ROOM_WORLD_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/guard/guard.h"
#include "tests/simulation/member.h"
#include "tests/simulation/network.h"

namespace cairn::sim {

class RoomWorld {
 public:
  static constexpr int kRoom = 400;
  enum class Scarce : uint8_t { kQuota, kDisk, kMemory };
  struct Wishes {  // The seed decides the rest.
    std::optional<Scarce> scarce = {};
    std::optional<bool> all_are_small = {};  // Otherwise only member 0 is.
    bool has_hard_retention = false;
  };

  RoomWorld(uint64_t seed, const Wishes& wishes);
  ~RoomWorld();

  Dice& dice() { return dice_; }
  absl::Duration now() const { return scheduler_.now(); }
  // Adds the world's description to `what`.
  std::string Miss(const std::string& what) const;

  void Pass(absl::Duration time);
  // Sends the command through any member that clients reach.
  ClientError Do(internal::Command command);
  // Adds current data.
  ClientError Grow();
  // Adds history, by writing the keys of the first Grow() again. They have the prefix "0/".
  ClientError Rewrite();
  bool HasAllHistory();

  // Moves the leadership, or restarts the leader.
  void Elect();
  // Kills member 0, cuts its power, or freezes it.
  void LoseSmallMember();
  void RestartSmallMember();
  // Another program fills the disk of member 0, until this share of the alarm's mark is free.
  void FillDisk(double share);
  // How many writes must be removed until that disk's alarm ends.
  double WritesAboveDiskMark();

 private:
  class Disk;

  bool IsSmall(size_t member, Scarce room) const {
    return scarce_ == room && (all_are_small_ || member == 0);
  }
  uint64_t DiskOfWrite() const;
  uint64_t MemoryOfWrite() const;
  uint64_t UsedMemory(size_t member);
  Member& AnyMember();
  ClientError Write(int64_t number);
  void Start(size_t member);
  void Kill(size_t member, bool silent);

  Scheduler scheduler_;
  Dice dice_;
  Network network_{scheduler_, dice_};
  NullLogger log_;
  const Scarce scarce_;
  const bool all_are_small_;
  const bool has_hard_retention_;
  const uint64_t key_bytes_ = 8 + dice_.Below(24);
  const uint64_t value_bytes_ = scarce_ == Scarce::kMemory ? 1 : 100 + dice_.Below(400);
  const uint64_t memory_of_buffers_ = MemoryOfWrite() * dice_.Below(kRoom / 2);
  const uint64_t percent_kept_by_allocator_ = dice_.Below(50);
  int64_t grown_ = 0;
  std::vector<uint64_t> peak_memory_;
  std::vector<std::shared_ptr<Disk>> disks_;
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<std::unique_ptr<server::Guard>> guards_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ROOM_WORLD_H_
