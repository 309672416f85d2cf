// Hears of what is applied to the server's own tables (storage::Space::kSystem), for those who keep a view of
// them in memory.
//
// Thread safety: called on the core loop's thread. Must not propose from within these calls, nor add or
// remove listeners.
#ifndef CAIRN_SERVER_CORE_KERNEL_SYSTEM_LISTENER_H_
#define CAIRN_SERVER_CORE_KERNEL_SYSTEM_LISTENER_H_

#include <span>
#include <string_view>

#include "storage/mvcc/store.h"

namespace cairn::server {

class SystemListener {
 public:
  virtual ~SystemListener() = default;

  // What was applied: the revisions in order, none left out, with the events of all spaces (pass over those
  // of others). The store shows them already; the proposals that made them are answered after this call.
  virtual void OnApplied(std::span<const storage::RevisionEvents> events) = 0;

  // The store goes: its runs have to go now. It is followed by OnStateReplaced.
  virtual void OnStateLeaving() = 0;
  // Another store took its place, with a later state or, after a quarantine, a sound one: the view has to be
  // read from it anew (Store::StartScan).
  virtual void OnStateReplaced() = 0;

  // This member serves nothing, because of `reason`, until it is called with an empty one.
  virtual void SetOutOfService(std::string_view reason) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_SYSTEM_LISTENER_H_
