#include "common/formats/text.h"

#include <algorithm>
#include <optional>

#include "common/utf8.h"

namespace cairn::formats {
namespace {

struct WideEncoding {
  size_t unit_bytes;
  bool big_endian;
};

char32_t UnitAt(std::string_view bytes, WideEncoding encoding) {
  char32_t unit = 0;
  for (size_t i = 0; i < encoding.unit_bytes; ++i) {
    const size_t at = encoding.big_endian ? i : encoding.unit_bytes - 1 - i;
    unit = unit << 8 | static_cast<unsigned char>(bytes[at]);
  }
  return unit;
}

std::optional<WideEncoding> DetectWideEncoding(std::string_view bytes) {
  for (const WideEncoding encoding : {WideEncoding{4, false}, {4, true}, {2, false}, {2, true}}) {
    if (bytes.size() < encoding.unit_bytes) continue;
    const char32_t first = UnitAt(bytes, encoding);
    if (first == 0xfeff || (first > 0 && first < 0x100)) return encoding;
  }
  return std::nullopt;
}

std::string FromWideEncoding(std::string_view bytes, WideEncoding encoding) {
  constexpr char kNotUtf8 = '\xff';
  std::string text;
  while (bytes.size() >= encoding.unit_bytes) {
    char32_t character = UnitAt(bytes, encoding);
    bytes.remove_prefix(encoding.unit_bytes);
    if (character >= 0xd800 && character < 0xdc00 && bytes.size() >= encoding.unit_bytes) {
      if (const char32_t low = UnitAt(bytes, encoding); low >= 0xdc00 && low < 0xe000) {
        character = 0x10000 + ((character - 0xd800) << 10) + (low - 0xdc00);
        bytes.remove_prefix(encoding.unit_bytes);
      }
    }
    if ((character >= 0xd800 && character < 0xe000) || character > 0x10ffff) {
      text.push_back(kNotUtf8);
    } else {
      AppendUtf8(character, &text);
    }
  }
  if (!bytes.empty()) text.push_back(kNotUtf8);
  return text;
}

}  // namespace

void AppendUtf8(char32_t character, std::string* out) {
  const int following = character < 0x80 ? 0 : character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;
  constexpr char32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  out->push_back(static_cast<char>(kLeads[following] | character >> (6 * following)));
  for (int i = following - 1; i >= 0; --i) {
    out->push_back(static_cast<char>(0x80 | (character >> (6 * i) & 0x3f)));
  }
}

char32_t TakeCharacter(std::string_view* text) {
  const size_t length = Utf8Length(*text);
  char32_t character = length == 0 ? 0xfffd : static_cast<unsigned char>(text->front());
  if (length > 1) character &= 0x7fU >> length;
  for (size_t i = 1; i < length; ++i) character = character << 6 | ((*text)[i] & 0x3f);
  text->remove_prefix(std::max<size_t>(length, 1));
  return character;
}

std::string ToUtf8(std::string_view bytes) {
  const std::optional<WideEncoding> encoding = DetectWideEncoding(bytes);
  std::string text = encoding.has_value() ? FromWideEncoding(bytes, *encoding) : std::string(bytes);
  if (text.starts_with(kByteOrderMark)) text.erase(0, kByteOrderMark.size());
  return text;
}

Text DecodeText(std::string_view bytes, Source source) {
  const bool is_file = source == Source::kFile;
  std::string converted;
  if (is_file) {
    converted = ToUtf8(bytes);
    bytes = converted;
    if (bytes.ends_with('\x1a')) bytes.remove_suffix(1);
  } else if (bytes.starts_with(kByteOrderMark)) {
    bytes.remove_prefix(kByteOrderMark.size());
  }
  Text text;
  text.utf8.reserve(bytes.size());
  while (!bytes.empty()) {
    const size_t length = bytes.starts_with("\r\n") ? 2 : Utf8Length(bytes);
    const bool begins_line = text.utf8.empty() || text.utf8.back() == '\n';
    if (length == 0) {
      text.utf8.append(kReplacementCharacter);
      text.has_replacements = true;
    } else if (bytes.front() == '\r') {
      text.utf8.push_back('\n');
    } else if (!is_file || !begins_line || !bytes.starts_with(kByteOrderMark)) {
      text.utf8.append(bytes.substr(0, length));
    }
    bytes.remove_prefix(std::max<size_t>(length, 1));
  }
  return text;
}

Position PositionFinder::At(size_t offset) {
  for (; offset_ < std::min(offset, text_.size()); ++offset_) {
    const auto byte = static_cast<unsigned char>(text_[offset_]);
    if (byte == '\n') {
      position_ = {position_.line + 1, 1};
    } else if ((byte & 0xc0) != 0x80) {
      ++position_.column;
    }
  }
  return position_;
}

}  // namespace cairn::formats
