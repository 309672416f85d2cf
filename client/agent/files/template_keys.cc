#include "client/agent/files/template_keys.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/absl_view.h"
#include "common/hex.h"

namespace cairn::agent {
namespace {

constexpr std::string_view kQuotedKeyPrefix = "CAIRN_QUOTED_";

// Moves the first `bytes` of `text` to `out`.
void CopyFront(size_t bytes, std::string_view* text, std::string* out) {
  const std::string_view front = text->substr(0, bytes);
  out->append(front);
  text->remove_prefix(front.size());
}

// Encodes the quoted key at the start of `text`, if there is one that ends on its line.
void EncodeKeyAtFront(std::string_view* text, std::string* out) {
  if (!text->starts_with('"')) return;
  std::string key;
  for (size_t at = 1; at < text->size() && (*text)[at] != '\n'; ++at) {
    const std::string_view rest = text->substr(at);
    if (rest.starts_with('"')) {
      out->append(kQuotedKeyPrefix).append(absl::BytesToHexString(key));
      text->remove_prefix(at + 1);
      return;
    }
    if (rest.starts_with("\\\"") || rest.starts_with("\\\\")) ++at;
    key += (*text)[at];
  }
}

}  // namespace

std::string EncodeQuotedKeys(std::string_view text, absl::FunctionRef<void(std::string_view)> on_marker) {
  constexpr std::string_view kAbsent = "CAIRN_NO_";
  std::string out;
  std::string_view open = "{{";
  std::string_view close = "}}";
  for (size_t start = text.find(open); start != std::string_view::npos; start = text.find(open)) {
    // ctemplate reads "{{{" as a brace followed by a marker.
    if (open.size() > 1 && text.substr(start + 1).starts_with(open)) {
      CopyFront(start + 1, &text, &out);
      continue;
    }
    CopyFront(start + open.size(), &text, &out);
    const size_t marker_begin = out.size();
    if (text.starts_with('#') || text.starts_with('/')) CopyFront(1, &text, &out);
    if (text.starts_with(kAbsent)) CopyFront(kAbsent.size(), &text, &out);
    EncodeKeyAtFront(&text, &out);
    const size_t end = text.find(close);
    if (end == std::string_view::npos) break;
    const std::string_view marker = text.substr(0, end);
    CopyFront(end + close.size(), &text, &out);
    on_marker(std::string_view(out).substr(marker_begin, out.size() - close.size() - marker_begin));
    // {{=<% %>=}} changes the delimiters.
    const size_t space = marker.find(' ');
    if (marker.starts_with('=') && marker.ends_with('=') && space > 1 && space < marker.size() - 2) {
      open = marker.substr(1, space - 1);
      close = marker.substr(space + 1, marker.size() - space - 2);
    }
  }
  return out.append(text);
}

std::string MarkerOf(const std::string& key) {
  std::string marker;
  for (const char c : key) {
    const auto byte = static_cast<unsigned char>(c);
    const bool continues_character = (byte & 0xc0) == 0x80;
    if (!continues_character) marker += absl::ascii_isalnum(byte) ? c : '_';
  }
  return marker;
}

std::optional<std::string> QuotedKeyOf(std::string_view name) {
  if (!name.starts_with(kQuotedKeyPrefix)) return std::nullopt;
  return HexToBytes(ToAbsl(name.substr(kQuotedKeyPrefix.size())));
}

}  // namespace cairn::agent
