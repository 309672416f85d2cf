#include "common/http/answer_head.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"

namespace cairn {
namespace {

// Removes one line from `text`, and returns it without its end. Returns nullopt if the line has no end yet.
std::optional<std::string_view> TakeHeadLine(std::string_view* text) {
  const size_t end = text->find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  std::string_view line = text->substr(0, end);
  text->remove_prefix(end + 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

// Removes one word from `text`, and the spaces after it.
std::string_view TakeStatusWord(std::string_view* text) {
  const std::string_view word = text->substr(0, text->find(' '));
  text->remove_prefix(std::min(text->find_first_not_of(' ', word.size()), text->size()));
  return word;
}

}  // namespace

std::optional<std::string> WithStrictHead(std::string_view received, bool only_location) {
  constexpr std::string_view kBeginning = "HTTP/";
  while (true) {
    if (!kBeginning.starts_with(received.substr(0, kBeginning.size()))) return std::string(received);
    std::optional<std::string_view> line = TakeHeadLine(&received);
    if (!line.has_value()) return std::nullopt;
    const std::string_view version = TakeStatusWord(&*line);
    const std::string_view status = TakeStatusWord(&*line);
    std::string head = absl::StrCat(ToAbsl(version), " ", ToAbsl(status), " ", ToAbsl(*line), "\r\n");
    while ((line = TakeHeadLine(&received)).has_value() && !line->empty()) {
      if (!only_location || absl::StartsWithIgnoreCase(ToAbsl(*line), "location:"))
        absl::StrAppend(&head, ToAbsl(*line), "\r\n");
    }
    if (!line.has_value()) return std::nullopt;
    // RFC 9110, section 15.2. After 101, the connection speaks another protocol.
    const bool is_interim = status.size() == 3 && status.starts_with('1') && status != "101";
    if (!is_interim) return absl::StrCat(head, "\r\n", ToAbsl(received));
  }
}

}  // namespace cairn
