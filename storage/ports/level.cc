#include "storage/ports/level.h"

#include "absl/strings/str_cat.h"
#include "common/absl_view.h"

namespace cairn::storage {

absl::Status CheckLevelIsKnown(std::string_view what, const LevelStamp& stamp) {
  if (stamp.level <= kNewestLevel) return absl::OkStatus();
  const std::string build =
      stamp.build.empty() ? "a newer build" : "build " + stamp.build + " or a later one";
  return absl::FailedPreconditionError(
      absl::StrCat(ToAbsl(what), " is at feature level ", NumberOf(stamp.level),
                   ", and this build knows levels up to ", NumberOf(kNewestLevel), ": use ", build,
                   ". To go back to this build, restore a backup from before the upgrade was finished"));
}

}  // namespace cairn::storage
