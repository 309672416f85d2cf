#include "client/terminal/progress.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

constexpr char kToLineStart[] = "\r\x1b[K";  // and wipe the line

// The stream keeps the count.
auto& ProgressLinesOn(std::ostream& terminal) {
  static const int kSlot = std::ios_base::xalloc();
  return terminal.iword(kSlot);
}

}  // namespace

void Progress::Clear() {
  if (!std::exchange(drawn_, false)) return;
  --ProgressLinesOn(*terminal_);
  *terminal_ << kToLineStart << std::flush;
}

bool Progress::IsShownOn(std::ostream& terminal) { return ProgressLinesOn(terminal) > 0; }

void Progress::Bytes(const std::string& doing, uint64_t done, uint64_t total) {
  constexpr size_t kWidth = 30;
  const auto now = std::chrono::steady_clock::now();
  if (terminal_ == nullptr || now < next_draw_) return;
  next_draw_ = now + std::chrono::milliseconds(100);
  const double share =
      total == 0 ? 1.0 : std::min(1.0, static_cast<double>(done) / static_cast<double>(total));
  const auto filled = static_cast<size_t>(share * kWidth);
  Draw(absl::StrCat(doing, " [", std::string(filled, '#'), std::string(kWidth - filled, ' '), "] ",
                    static_cast<int>(share * 100), " %  ", FormatBytes(static_cast<int64_t>(done)), " of ",
                    FormatBytes(static_cast<int64_t>(total))));
}

void Progress::Text(const std::string& text) {
  if (terminal_ != nullptr) Draw(text);
}

void Progress::Draw(const std::string& line) {
  if (!std::exchange(drawn_, true)) ++ProgressLinesOn(*terminal_);
  *terminal_ << kToLineStart << line << std::flush;
}

}  // namespace cairn::client
