// For programs that are alone with what they open: what others hand to a thread runs where it is asked for.
#ifndef CAIRN_STORAGE_RECOVERY_INLINE_WORK_H_
#define CAIRN_STORAGE_RECOVERY_INLINE_WORK_H_

#include <utility>

#include "absl/functional/any_invocable.h"
#include "storage/mvcc/store.h"
#include "storage/ports/post.h"

namespace cairn::storage {

inline const PostFn kPostInline = [](absl::AnyInvocable<void()> fn) { fn(); };
inline const OffloadFn kOffloadInline = [](absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
  work();
  done();
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_INLINE_WORK_H_
