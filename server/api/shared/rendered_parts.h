// Keeps the texts of which large answers consist, such as one for each instance. An answer after a change
// then costs the changed parts, and a copy of the others.
//
// A part must not depend on who asks: check the caller's rights before you use it.
//
// Thread safety: safe.
#ifndef CAIRN_SERVER_API_SHARED_RENDERED_PARTS_H_
#define CAIRN_SERVER_API_SHARED_RENDERED_PARTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"

namespace cairn::server {

class RenderedParts {
 public:
  using Text = std::shared_ptr<const std::string>;
  // The revisions of all that a part shows.
  using Revisions = std::array<int64_t, 3>;
  // The parts of one kind. Only RenderedParts reads its fields.
  struct Group {
    absl::flat_hash_map<std::string, std::pair<Revisions, Text>> parts;
    size_t bytes = 0;
    uint64_t used_at = 0;
    bool is_dropped = false;
  };

  explicit RenderedParts(size_t most_bytes = 32 << 20) : most_bytes_(most_bytes) {}

  // `kind` has all else that the parts depend on, such as the route and a filter. Call it once for an answer.
  std::shared_ptr<Group> GroupOf(const std::string& kind);
  // Returns null unless it has the part of these revisions.
  Text Find(const Group& group, std::string_view name, const Revisions& revisions) const;
  // When the cache is full, it drops the groups that have been unused for longest.
  Text Keep(Group& group, std::string_view name, const Revisions& revisions, std::string rendered);
  size_t bytes() const;

 private:
  void MakeSpace() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t most_bytes_;
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Group>> groups_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t uses_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_RENDERED_PARTS_H_
