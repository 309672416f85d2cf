// Who may refuse a command before it is replicated, at the member that takes it.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_ADMISSION_H_
#define CAIRN_SERVER_CORE_KERNEL_ADMISSION_H_

#include <cstdint>
#include <optional>

#include "proto/errors.h"
#include "proto/internal/command.pb.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

// Returns the bytes that a command may add to the state. Like etcd, it counts all branches of a transaction.
uint64_t SpaceCost(const internal::Command& command);

class Admission {
 public:
  virtual ~Admission() = default;
  // kOk, or what the caller is told; nothing has happened then.
  // `cost` is the command's SpaceCost().
  virtual ClientError Admit(uint64_t cost) = 0;
  // kOk, or why a user with limits cannot make this write. The last room belongs to the other callers, so
  // such a user never raises the alarm. `history_bytes` is the history that the user has made.
  virtual ClientError RefusalOfLimitedUser(uint64_t cost, uint64_t history_bytes) = 0;
  // Set while room is short: a data quota with this much history takes no further write of `cost` bytes.
  virtual std::optional<storage::HistorySize> MostHistoryOfQuota(uint64_t cost) = 0;
  // False if the write could take more memory than is left.
  virtual bool HasMemoryFor(const storage::WriteWork& work) = 0;
  // How many more bytes of memory the process may take now.
  virtual uint64_t SpareMemory() = 0;
  // True while room is so short that removing compacted history must keep up with any writer.
  virtual bool NeedsRoomSoon() const = 0;
  // The limit of space for a user that has only other limits.
  virtual uint64_t DefaultUserSpace() const = 0;
  // How many bytes the disk could still take before this member would refuse writes. Nothing if unknown.
  virtual std::optional<uint64_t> SpareBytes() const = 0;
  // Fill in what only the refuser knows: quota_bytes, problems; scan.
  virtual void Describe(KernelStatus* status) const = 0;
  virtual void Describe(IntegrityStatus* status) const = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_ADMISSION_H_
