#include "storage/disk/observed_time.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "storage/disk/file_util.h"

namespace cairn::storage {
namespace {

constexpr char kObservedFile[] = "/OBSERVED";

}  // namespace

absl::Status WriteObservedTime(const std::string& data_dir, uint64_t incarnation, absl::Time time) {
  return WriteFileDurably(data_dir + kObservedFile,
                          absl::StrCat(incarnation, " ", absl::ToUnixMillis(time), "\n"));
}

std::optional<absl::Time> ReadObservedTime(const std::string& data_dir, uint64_t incarnation) {
  const std::string content = ReadFile(data_dir + kObservedFile).value_or("");
  absl::string_view text = content;
  int64_t unix_ms = 0;
  if (!absl::ConsumePrefix(&text, absl::StrCat(incarnation, " ")) || !absl::ConsumeSuffix(&text, "\n") ||
      !absl::SimpleAtoi(text, &unix_ms))
    return std::nullopt;
  return absl::FromUnixMillis(unix_ms);
}

}  // namespace cairn::storage
