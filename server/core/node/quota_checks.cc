#include "server/core/node/quota_checks.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/format_bytes.h"
#include "storage/ports/need_text.h"

namespace cairn::server {
namespace {

// Beyond this, further refusals are final at once.
constexpr size_t kMaxQuotaWaitBytes = 16 << 20;
constexpr size_t kBytesPerQuotaWait = 16 << 10;

bool ExceedsQuota(const storage::QuotaCharge& charge) {
  return charge.use->used_bytes + charge.use->proposed_bytes + charge.bytes > charge.use->quota.bytes();
}

}  // namespace

void QuotaChecks::Run(const Caller& caller, internal::Command& command, Kernel::Done&& done, bool is_final) {
  storage::QuotaCharges charges = store().ChargesOf(command);
  if (charges.empty()) return next_(caller, command, std::move(done));
  const auto* const excess = std::ranges::find_if(charges, ExceedsQuota);
  if (excess == charges.end()) {
    for (const storage::QuotaCharge& charge : charges) charge.use->proposed_bytes += charge.bytes;
    return next_(caller, command,
                 [charges = std::move(charges), done = std::move(done)](storage::Result&& result) mutable {
                   for (const storage::QuotaCharge& charge : charges)
                     charge.use->proposed_bytes -= charge.bytes;
                   done(std::move(result));
                 });
  }
  const size_t bytes = kBytesPerQuotaWait + command.ByteSizeLong();
  if (is_final || !raft_.leader() || waiting_bytes_ + bytes > kMaxQuotaWaitBytes)
    return Refuse(caller, command, *excess, done);
  waiting_bytes_ += bytes;
  // If the barrier fails, this member's own state is the best answer.
  reads_.Barrier(
      [this, caller, bytes, command = std::move(command), done = std::move(done)](ClientError) mutable {
        waiting_bytes_ -= bytes;
        Run(caller, command, std::move(done), /*is_final=*/true);
      });
}

void QuotaChecks::Refuse(const Caller& caller, const internal::Command& command,
                         const storage::QuotaCharge& charge, Kernel::Done& done) {
  ++refusals_;
  const ErrorInfo& info = InfoOf(ClientError::kQuotaExceeded);
  if (audit_.Covers(caller, command)) audit_.Record({caller, Audit::TargetOf(command), info.error});
  const auto size = [](uint64_t bytes) { return FormatBytes(static_cast<int64_t>(bytes)); };
  const storage::QuotaUse& use = *charge.use;
  done({.error = info.error,
        .body = absl::StrCat(std::string(info.text), ": ", storage::DescribeQuota(use.quota), " holds ",
                             size(use.used_bytes + use.proposed_bytes), " of ", size(use.quota.bytes()),
                             ", and the write needs ", size(charge.bytes), ": ", std::string(info.next_step),
                             use.quota.kind() == internal::QuotaRecord::CONFIG
                                 ? "; cairn config retention drops old releases"
                                 : "")});
}

}  // namespace cairn::server
