#include "server/core/guard/guard.h"

#include <utility>

namespace cairn::server {
namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
constexpr uint64_t kBesideState = uint64_t{1} << 30;  // the log, snapshots on their way, some room

}  // namespace

Guard::Guard(GuardOptions options, MemberKernel& kernel, std::shared_ptr<Volume> volume, Logger& log)
    : kernel_(kernel),
      log_(log),
      alarm_(kernel, log),
      quota_(EffectiveQuota(options.quota_backend_bytes), kernel, alarm_, log),
      disk_(std::move(volume), kernel.loop(), alarm_, log),
      compactor_(options.auto_compaction, kernel, log),
      relief_(options.auto_compaction.is_soft, quota_, kernel, log),
      integrity_(std::move(options.integrity), kernel, log) {}

void Guard::Start() {
  if (quota_.quota_bytes() > kSuggestedQuotaBytes) {
    log_.Warn("the quota is larger than what is advised",
              {{"quota_bytes", quota_.quota_bytes()}, {"advised_bytes", kSuggestedQuotaBytes}});
  }
  compactor_.Start();
  integrity_.Start();
  Tick();
}

void Guard::Tick() {
  quota_.Tick();
  relief_.Tick();
  alarm_.Reconcile();
  disk_.Look();
  JudgeVolume();
  integrity_.Tick();
  timer_ = kernel_.loop().After(kTick, [this] { Tick(); });
}

// What was deleted gives its space back by writing what stays anew, beside the old files.
void Guard::JudgeVolume() {
  const uint64_t volume = disk_.space().total_bytes;
  if (volume == 0 || std::exchange(volume_judged_, true) || quota_.quota_bytes() == 0) return;
  const uint64_t advised = 2 * quota_.quota_bytes() + kBesideState;
  if (volume >= advised) return;
  log_.Warn("the volume is small for the quota: once the store has filled it, deleting may free nothing",
            {{"volume_bytes", volume}, {"advised_bytes", advised}});
}

ClientError Guard::Admit(uint64_t cost) {
  if (cost == 0) return ClientError::kOk;
  // Until the alarm stands everywhere.
  if (!disk_.Admit(cost)) return ClientError::kNoSpace;
  relief_.OnWrite();
  return quota_.Admit(cost);
}

void Guard::Describe(KernelStatus* status) const {
  status->quota_bytes = quota_.quota_bytes();
  for (auto problem : {quota_.Problem(), disk_.Problem(), integrity_.Problem()}) {
    if (problem.has_value()) status->problems.push_back(*std::move(problem));
  }
}

void Guard::Describe(IntegrityStatus* status) const { status->scan = integrity_.report(); }

}  // namespace cairn::server
