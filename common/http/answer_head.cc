#include "common/http/answer_head.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"

namespace cairn {
namespace {

// Removes one word from `text`, and the spaces after it.
std::string_view TakeStatusWord(std::string_view* text) {
  const std::string_view word = text->substr(0, text->find(' '));
  text->remove_prefix(std::min(text->find_first_not_of(' ', word.size()), text->size()));
  return word;
}

}  // namespace

std::optional<std::string> AnswerHead::Add(std::string_view bytes) {
  constexpr std::string_view kBeginning = "HTTP/";
  while (!bytes.empty()) {
    const size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    line_ += bytes.substr(0, size);
    bytes.remove_prefix(size);
    if (head_.empty() && !kBeginning.starts_with(std::string_view(line_).substr(0, kBeginning.size())))
      return absl::StrCat(line_, ToAbsl(bytes));
    if (!line_.ends_with('\n')) break;
    std::string line = std::exchange(line_, {});
    line.erase(line.find_last_not_of("\r\n") + 1);
    if (head_.empty()) {
      AddStatusLine(line);
    } else if (!line.empty()) {
      AddHeaderLine(line);
    } else if (is_interim_) {
      head_.clear();
    } else {
      return absl::StrCat(head_, "\r\n", ToAbsl(bytes));
    }
  }
  return std::nullopt;
}

void AnswerHead::AddStatusLine(std::string_view line) {
  const std::string_view version = TakeStatusWord(&line);
  const std::string_view status = TakeStatusWord(&line);
  head_ = absl::StrCat(ToAbsl(version), " ", ToAbsl(status), " ", ToAbsl(line), "\r\n");
  // RFC 9110, section 15.2. After 101, the connection speaks another protocol.
  is_interim_ = status.size() == 3 && status.starts_with('1') && status != "101";
  keeps_header_ = true;
}

void AnswerHead::AddHeaderLine(std::string_view line) {
  const absl::string_view text = ToAbsl(line);
  if (for_check_ && line.front() != ' ' && line.front() != '\t') {
    // A line without a colon can be a crash report. It stays, so that the parser refuses it as curl does.
    keeps_header_ = absl::StartsWithIgnoreCase(text, "location:") ||
                    absl::StartsWithIgnoreCase(text, "content-length:") || !absl::StrContains(text, ':');
  }
  if (keeps_header_) absl::StrAppend(&head_, text, "\r\n");
}

}  // namespace cairn
