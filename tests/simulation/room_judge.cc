// What callers may expect when room is short.
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/simulation/judge.h"
#include "tests/simulation/room_world.h"

namespace cairn::sim {
namespace {

constexpr int kWritesInPercent = RoomWorld::kRoom / 100;

// Returns how many of the writes have succeeded before the first failure.
int WriteUpTo(RoomWorld& world, int count, ClientError (RoomWorld::*write)()) {
  int done = 0;
  while (done < count && (world.*write)() == ClientError::kOk) ++done;
  return done;
}

// Half of the seeds come close to the highest share, because that is where rules fail.
int AddCurrentData(RoomWorld& world, int most_percent) {
  const uint64_t span = world.dice().Chance(0.5) ? 10 : most_percent;
  return WriteUpTo(world, (most_percent - static_cast<int>(world.dice().Below(span))) * kWritesInPercent,
                   &RoomWorld::Grow);
}

bool GrowsWithin(RoomWorld& world, absl::Duration time) {
  for (const absl::Duration end = world.now() + time; world.now() < end;) {
    if (world.Grow() == ClientError::kOk) return world.now() <= end;
  }
  return false;
}

std::string WritesGoOn(uint64_t seed) {
  RoomWorld world(seed, {});
  AddCurrentData(world, 85);
  for (int write = 0; write < RoomWorld::kRoom * 3 / 2; ++write) {
    if (world.dice().Chance(0.005)) world.Elect();
    if (world.Rewrite() != ClientError::kOk) return world.Miss(absl::StrCat("write ", write, " fails"));
  }
  return "";
}

std::string SmallHistoryStays(uint64_t seed) {
  RoomWorld world(seed, {});
  const int left = RoomWorld::kRoom - AddCurrentData(world, 95);
  WriteUpTo(world, (left - 1) / 10, &RoomWorld::Rewrite);
  for (int election = 0; election < 3; ++election) world.Elect();
  return world.HasAllHistory() ? "" : world.Miss("history is lost");
}

std::string HistoryGoesOnlyToEndDiskAlarm(uint64_t seed, bool would_help) {
  RoomWorld world(seed, {.scarce = RoomWorld::Scarce::kDisk});
  AddCurrentData(world, 15);
  const int percent = (would_help ? 25 : 1) + static_cast<int>(world.dice().Below(would_help ? 10 : 25));
  const int history = WriteUpTo(world, percent * kWritesInPercent, &RoomWorld::Rewrite);
  world.FillDisk(would_help ? 0.9 : world.dice().Fraction() * 0.6);
  if ((history > world.WritesAboveDiskMark()) != would_help)
    return world.Miss("the world does not fit the row");
  world.Pass(absl::Seconds(5));
  world.Elect();
  if (GrowsWithin(world, absl::Seconds(10)) != would_help)
    return world.Miss(would_help ? "writes stay refused" : "a full disk takes writes");
  return would_help || world.HasAllHistory() ? "" : world.Miss("history is lost");
}

std::string GrowthIsRefused(uint64_t seed) {
  RoomWorld world(seed, {});
  const int written = WriteUpTo(world, 2 * RoomWorld::kRoom, &RoomWorld::Grow);
  if (written < 95 * kWritesInPercent) return world.Miss("growth is refused too early");
  if (written > 105 * kWritesInPercent) return world.Miss("growth is refused too late");
  return GrowsWithin(world, absl::Seconds(40)) ? world.Miss("growth resumes beside the full voter") : "";
}

std::string WritesResume(uint64_t seed) {
  RoomWorld world(seed, {.all_are_small = false});
  WriteUpTo(world, 2 * RoomWorld::kRoom, &RoomWorld::Grow);
  world.Pass(absl::Seconds(1));
  world.LoseSmallMember();
  return GrowsWithin(world, absl::Seconds(20)) ? "" : world.Miss("writes stay refused");
}

std::string AlarmOfOperatorStays(uint64_t seed) {
  RoomWorld world(seed, {});
  AddCurrentData(world, 20);
  WriteUpTo(world, 10 * kWritesInPercent, &RoomWorld::Rewrite);
  internal::Command command;
  command.mutable_alarm_change()->set_member_id(1);
  command.mutable_alarm_change()->set_type(etcdserverpb::NOSPACE);
  command.mutable_alarm_change()->set_author(internal::AlarmChange::OPERATOR);
  world.Do(command);
  world.LoseSmallMember();
  if (GrowsWithin(world, absl::Seconds(30))) return world.Miss("the alarm ends with its member");
  world.RestartSmallMember();
  if (GrowsWithin(world, absl::Seconds(10))) return world.Miss("the alarm ends with a restart");
  return world.HasAllHistory() ? "" : world.Miss("history is lost");
}

std::string TeamStopsNoOthers(uint64_t seed) {
  RoomWorld world(seed, {.has_hard_retention = true});
  AddCurrentData(world, 60);
  internal::Command command;
  internal::QuotaRecord& quota = *command.mutable_auth()->mutable_set_quota();
  quota.set_kind(internal::QuotaRecord::KEYS);
  quota.set_name("0/");
  quota.set_bytes(10'000);
  world.Do(command);
  if (WriteUpTo(world, 20 * kWritesInPercent, &RoomWorld::Rewrite) < 20 * kWritesInPercent)
    return world.Miss("the team is refused while there is room");
  for (int write = 0; write < RoomWorld::kRoom; ++write) world.Rewrite();
  if (world.Grow() != ClientError::kOk) return world.Miss("the others are refused");
  return world.HasAllHistory() ? "" : world.Miss("history is lost");
}

const JudgeRow kRoomRows[] = {
    {"History grows beside current data of up to 85 %. Writes go on.", WritesGoOn},
    {"History takes under a tenth of the room that is left. It stays across elections.", SmallHistoryStays},
    {"A disk suddenly fills, and dropping history would not end the alarm. History stays.",
     [](uint64_t seed) { return HistoryGoesOnlyToEndDiskAlarm(seed, /*would_help=*/false); }},
    {"A disk suddenly fills, and dropping history would end the alarm. Writes resume.",
     [](uint64_t seed) { return HistoryGoesOnlyToEndDiskAlarm(seed, /*would_help=*/true); }},
    {"Current data reaches a voter's limit. Growth is refused.", GrowthIsRefused},
    {"That voter goes, and a majority has room. Writes resume within 20 s.", WritesResume},
    {"An operator raises the alarm. It survives its member, and history stays.", AlarmOfOperatorStays},
    {"A team rewrites keys within its quota, under a hard retention. Others write.", TeamStopsNoOthers},
};

}  // namespace

std::span<const JudgeRow> RoomRows() { return kRoomRows; }

}  // namespace cairn::sim
