// The state that the store shares with its background work: Flusher, Compactor and Checkpointer.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_STORAGE_MVCC_STORE_STATE_H_
#define CAIRN_STORAGE_MVCC_STORE_STATE_H_

#include <functional>

#include "storage/mvcc/cluster_meta.h"
#include "storage/mvcc/key_spaces.h"
#include "storage/mvcc/state_record.h"
#include "storage/mvcc/store.h"

namespace cairn::storage {

struct StoreState {
  void WakeBackground() const {
    if (on_background_work) on_background_work();
  }

  const StoreOptions options;
  StateEngine& engine;
  const OffloadFn offload;
  KeySpaces keys = {};
  ClusterMeta cluster = {};
  StateRecord committed = {};  // what the engine has taken
  absl::Status fatal = {};     // Commit() reports this error from then on.
  std::function<void()> on_background_work = nullptr;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_STORE_STATE_H_
