#include "storage/disk/log_meta.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "storage/disk/log_record.h"
#include "storage/ports/coding.h"
#include "xxhash.h"

namespace cairn::storage {

using raft::HardState;
using raft::LogIndex;
using raft::Term;

std::string EncodeLevelStamp(const LevelStamp& stamp) {
  return absl::StrCat(NumberOf(stamp.level), " ", stamp.build);
}

absl::StatusOr<LevelStamp> DecodeLevelStamp(std::string_view text) {
  const size_t space = text.find(' ');
  uint32_t level = 0;
  if (space == std::string_view::npos || !absl::SimpleAtoi(ToAbsl(text.substr(0, space)), &level)) {
    return LostData("the stamp of the feature level is damaged");
  }
  return LevelStamp{static_cast<Level>(level), std::string(text.substr(space + 1))};
}

std::string EncodeStart(uint64_t number, uint64_t token) {
  std::string record(kStartBytes, '\0');
  StoreLittle64(record.data(), number);
  StoreLittle64(record.data() + 8, token);
  StoreLittle64(record.data() + 16, XXH3_64bits(record.data(), 16));
  return record;
}

std::string EncodeHardState(const HardState& hard_state) {
  std::string bytes(32, '\0');
  StoreLittle64(bytes.data(), hard_state.term.value());
  StoreLittle64(bytes.data() + 8, hard_state.vote.value());
  StoreLittle64(bytes.data() + 16, hard_state.commit.value());
  StoreLittle64(bytes.data() + 24, XXH3_64bits(bytes.data(), 24));
  return bytes;
}

absl::StatusOr<HardState> DecodeHardState(std::string_view bytes) {
  if (bytes.size() != 32 || LoadLittle64(bytes.data() + 24) != XXH3_64bits(bytes.data(), 24)) {
    return LostData("the stored term and vote do not match their checksum");
  }
  return HardState{Term(LoadLittle64(bytes.data())), raft::NodeId(LoadLittle64(bytes.data() + 8)),
                   LogIndex(LoadLittle64(bytes.data() + 16))};
}

std::string EncodeFirst(LogIndex last_cut, Term term) {
  std::string bytes(16, '\0');
  StoreLittle64(bytes.data(), last_cut.value() + 1);
  StoreLittle64(bytes.data() + 8, term.value());
  return bytes;
}

std::string ConfChangeKey(LogIndex index) {
  const LogKey key = EncodeLogKey(index);
  return absl::StrCat(absl::string_view(kConfChangePrefix.data(), kConfChangePrefix.size()),
                      absl::string_view(key.data(), key.size()));
}

absl::Status LostData(absl::string_view what) {
  return absl::DataLossError(absl::StrCat(
      what,
      ". The disk lost data that was synced, so this member must not go on under its identity: replace "
      "it from a healthy member (cairn member replace) and give the new one an empty directory; if it is the "
      "only one, restore a backup. If no member is healthy, cairn recover can save the state"));
}

}  // namespace cairn::storage
