// What the log's database holds beside the entries, in its default family (docs/formats.md, "raft/").
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_DISK_LOG_META_H_
#define CAIRN_STORAGE_DISK_LOG_META_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/types.h"
#include "storage/ports/level.h"

namespace cairn::storage {

inline constexpr std::string_view kHardStateKey = "hard_state";
inline constexpr std::string_view kFirstKey = "first";
inline constexpr std::string_view kStateDirectoryKey = "state_directory";
inline constexpr std::string_view kCopiedAtKey = "copied_at";
inline constexpr std::string_view kStartKey = "start";
inline constexpr std::string_view kLevelStampKey = "level";
inline constexpr std::string_view kConfChangePrefix = "conf_change/";  // and the index; no value

// A log has format 1 at feature level 1, so that the first release can open it. Format 2 adds the level
// stamp.
inline constexpr uint32_t kFirstLogFormat = 1;
inline constexpr uint32_t kStampedLogFormat = 2;

std::string EncodeLevelStamp(const LevelStamp& stamp);
absl::StatusOr<LevelStamp> DecodeLevelStamp(std::string_view text);

inline constexpr size_t kStartBytes = 24;  // of a value under kStartKey
std::string EncodeStart(uint64_t number, uint64_t token);

std::string EncodeHardState(const raft::HardState& hard_state);
absl::StatusOr<raft::HardState> DecodeHardState(std::string_view bytes);

std::string EncodeFirst(raft::LogIndex last_cut, raft::Term term);

std::string ConfChangeKey(raft::LogIndex index);

// The member acknowledged, as a voter, what is not there any more.
absl::Status LostData(absl::string_view what);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_LOG_META_H_
