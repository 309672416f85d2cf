#include "storage/disk/snapshot_meta.h"

#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/state_rewrite.h"
#include "storage/ports/snapshot_manifest.h"

namespace cairn::storage {

absl::Status DescribeState(const StateEngine& engine, SnapshotManifest* manifest) {
  absl::StatusOr<StateMeta> state = ReadSnapshotMeta(engine);
  if (!state.ok()) return state.status();
  if (!state->index) {
    return absl::FailedPreconditionError(
        "nothing has been applied yet: there is no state to take a snapshot of");
  }
  manifest->cluster_id = state->cluster_id;
  manifest->meta = {state->index, state->term, std::move(state->configuration)};
  manifest->state_hash = state->state_hash;
  manifest->level = state->level;
  manifest->revision = state->revision;
  manifest->compact_revision = state->compact_revision;
  return absl::OkStatus();
}

absl::Status CheckManifest(const SnapshotManifest& manifest) {
  if (manifest.files.size() > kMaxSnapshotFiles) {
    return absl::InvalidArgumentError(
        absl::StrCat("a snapshot of ", manifest.files.size(), " files; the limit is ", kMaxSnapshotFiles));
  }
  uint64_t total = 0;
  for (size_t i = 0; i < manifest.files.size(); ++i) {
    const SnapshotFile& file = manifest.files[i];
    if (!IsFileName(file.name)) {
      return absl::InvalidArgumentError("a file of the snapshot has a name that is none");
    }
    if (i > 0 && manifest.files[i - 1].name >= file.name) {
      return absl::InvalidArgumentError(absl::StrCat("the snapshot's file ", file.name, " is out of order"));
    }
    if (file.bytes > std::numeric_limits<int64_t>::max() - total) {
      return absl::InvalidArgumentError(absl::StrCat("the snapshot's file ", file.name, " is too large"));
    }
    total += file.bytes;
  }
  return absl::OkStatus();
}

absl::Status CheckLoaded(const Store& store, const SnapshotManifest& manifest) {
  if (store.applied_index() == manifest.meta.index && store.applied_term() == manifest.meta.term &&
      store.state_hash() == manifest.state_hash && store.revision() == manifest.revision &&
      store.configuration() == manifest.meta.configuration && store.level() == manifest.level) {
    return absl::OkStatus();
  }
  return absl::DataLossError(absl::StrCat("the snapshot holds index ", store.applied_index().value(),
                                          ", revision ", store.revision().value(), " and promised index ",
                                          manifest.meta.index.value(), ", revision ",
                                          manifest.revision.value(), ", or its hash is another"));
}

}  // namespace cairn::storage
