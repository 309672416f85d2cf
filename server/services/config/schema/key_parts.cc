#include "server/services/config/schema/key_parts.h"

#include <utility>

namespace cairn::server {
namespace {

// Returns the offset behind `closer` if the text from `open` to `closer` can be a whole part, or npos.
size_t EndOfEnclosed(std::string_view key, size_t open, char closer) {
  const size_t close = key.find(closer, open + 1);
  if (close == std::string_view::npos || close == open + 1) return std::string_view::npos;
  const size_t end = close + 1;
  return end == key.size() || key[end] == '.' || key[end] == '[' ? end : std::string_view::npos;
}

bool OpensBrackets(std::string_view key, size_t at) {
  return key[at] == '[' && EndOfEnclosed(key, at, ']') != std::string_view::npos;
}

size_t EndOfName(std::string_view key, size_t begin) {
  size_t at = begin;
  while (at < key.size() && key[at] != '.' && (at == begin || !OpensBrackets(key, at))) {
    ++at;
  }
  return at;
}

}  // namespace

std::vector<KeyPart> SplitKey(std::string_view key, size_t max_parts) {
  std::vector<KeyPart> parts;
  for (size_t at = 0;;) {
    KeyPart part;
    part.begin = at;
    part.end = std::string_view::npos;
    if (parts.size() + 1 == max_parts) {
      part.end = key.size();
    } else if (at < key.size() && (key[at] == '[' || key[at] == '"')) {
      part.end = EndOfEnclosed(key, at, key[at] == '[' ? ']' : '"');
      // Brackets at the start of a name belong to the name.
      part.bracketed = part.end != std::string_view::npos && !parts.empty() && parts.back().end == at;
    }
    if (part.end == std::string_view::npos) part.end = EndOfName(key, at);
    const size_t margin = part.bracketed ? 1 : 0;
    part.name = key.substr(at + margin, part.end - at - 2 * margin);
    at = part.end;
    parts.push_back(std::move(part));
    if (at == key.size()) return parts;
    if (key[at] == '.') ++at;
  }
}

}  // namespace cairn::server
