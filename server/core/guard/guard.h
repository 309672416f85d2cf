// What watches over a member's space and data: quota, disk, memory, automatic compaction, verification at
// rest.
//
//   guard = std::make_unique<Guard>(options, node, MakePosixVolume(data_dir), log);
//   node.SetAdmission(guard.get());
//   guard->Start();
//
// Thread safety: the core loop's thread.
// Lifetime: shorter than the kernel's, which is told of no admission before the guard goes.
#ifndef CAIRN_SERVER_CORE_GUARD_GUARD_H_
#define CAIRN_SERVER_CORE_GUARD_GUARD_H_

#include <cstdint>
#include <memory>

#include "server/core/guard/auto_compactor.h"
#include "server/core/guard/disk_guard.h"
#include "server/core/guard/history_relief.h"
#include "server/core/guard/integrity_scan.h"
#include "server/core/guard/memory_guard.h"
#include "server/core/guard/orphaned_alarms.h"
#include "server/core/guard/quota.h"
#include "server/core/guard/space_alarm.h"
#include "server/core/guard/volume.h"
#include "server/core/guard/voters_room.h"
#include "server/core/kernel/admission.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"

namespace cairn::server {

struct GuardOptions {
  int64_t quota_backend_bytes = 0;  // as etcd: 0 = the default, negative = none
  AutoCompaction auto_compaction;
  IntegrityScanOptions integrity;
  MemoryMeter memory = {};
  MemberQueries* queries = nullptr;  // Without it, the guard knows only its own room.
};

class Guard final : public Admission {
 public:
  Guard(GuardOptions options, MemberKernel& kernel, std::shared_ptr<Volume> volume, Logger& log);

  void Start();
  // The engine takes no write: perhaps the disk is full.
  void OnWriteRefused() { disk_.Look(); }

  ClientError Admit(uint64_t cost) override;
  ClientError RefusalOfLimitedUser(uint64_t cost, uint64_t history_bytes) override;
  std::optional<storage::HistorySize> MostHistoryOfQuota(uint64_t cost) override;
  bool HasMemoryFor(const storage::WriteWork& work) override { return memory_.HasMemoryFor(work); }
  uint64_t SpareMemory() override { return memory_.SpareMemory(); }
  bool NeedsRoomSoon() const override;
  uint64_t DefaultUserSpace() const override;
  std::optional<uint64_t> SpareBytes() const override { return disk_.SpareBytes(); }
  void Describe(KernelStatus* status) const override;
  void Describe(IntegrityStatus* status) const override;

  const Quota& quota() const { return quota_; }
  const DiskGuard& disk() const { return disk_; }
  const IntegrityScan& integrity() const { return integrity_; }

 private:
  void Tick();
  // Once, when its size is known: warns of one that the quota may fill for good.
  void JudgeVolume();
  void Relieve();
  VotersRoom::MostHistory OwnMostHistory(uint64_t cost) const;

  MemberKernel& kernel_;
  Logger& log_;
  const bool is_soft_;  // History may go when room is short.
  SpaceAlarm alarm_;
  OrphanedAlarms orphans_{kernel_, log_};
  Quota quota_;
  DiskGuard disk_;
  MemoryGuard memory_;
  AutoCompactor compactor_;
  HistoryRelief relief_;
  IntegrityScan integrity_;
  std::optional<VotersRoom> voters_;
  bool frees_space_ = false;
  bool volume_judged_ = false;
  std::unique_ptr<Timer> timer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_GUARD_H_
