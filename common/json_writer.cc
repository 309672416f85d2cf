#include "common/json_writer.h"

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/utf8.h"

namespace cairn {
namespace {

// The bytes that no style escapes or examines.
constexpr std::array<bool, 256> kIsPlainInJson = [] {
  std::array<bool, 256> plain = {};
  for (size_t byte = ' '; byte <= '~'; ++byte)
    plain.at(byte) = byte != '"' && byte != '\\' && byte != '<' && byte != '>';
  return plain;
}();

// Tests eight bytes at once. Each term sets the top bit of some byte if one of them is odd in that way.
bool AreAllPlain(const char* bytes) {
  constexpr uint64_t kEach = 0x0101010101010101;
  uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof word);
  const auto has = [](uint64_t in, uint64_t byte) { return (in ^ (byte * kEach)) - kEach; };
  const uint64_t outside = word | (word + kEach) | (word - (' ' * kEach));
  return ((outside | has(word, '"') | has(word, '\\') | has(word | (2 * kEach), '>')) & (0x80 * kEach)) == 0;
}

bool IsEscapedByProtobuf(char32_t character) {
  constexpr std::pair<char32_t, char32_t> kRanges[] = {
      {'<', '<'},         {'>', '>'},        {0x7f, 0x9f},     {0xad, 0xad},     {0x600, 0x603},
      {0x6dd, 0x6dd},     {0x70f, 0x70f},    {0x17b4, 0x17b5}, {0x200b, 0x200f}, {0x2028, 0x202e},
      {0x2060, 0x2064},   {0x206a, 0x206f},  {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0x1d173, 0x1d17a},
      {0xe0001, 0xe0001}, {0xe0020, 0xe007f}};
  const auto* range =
      std::ranges::lower_bound(kRanges, character, {}, &std::pair<char32_t, char32_t>::second);
  return range != std::end(kRanges) && range->first <= character;
}

// Unicode's rule: one U+FFFD replaces the longest beginning that further bytes could complete.
size_t MalformedBytesOf(std::string_view text) {
  size_t bytes = 1;
  while (bytes < text.size() && Utf8Length(std::string(text.substr(0, bytes + 1)) + "\x80\x80") > bytes + 1)
    ++bytes;
  return bytes;
}

}  // namespace

void JsonWriter::Grow(size_t bytes) {
  constexpr size_t kFirstBytes = 64;
  text_.resize(size_ + bytes + std::clamp(size_ - begin_, kFirstBytes, kGrowthBytes));
}

JsonWriter& JsonWriter::String(std::string_view text) {
  Raw("\"");
  while (true) {
    size_t plain = 0;
    while (plain + sizeof(uint64_t) <= text.size() && AreAllPlain(text.data() + plain))
      plain += sizeof(uint64_t);
    while (plain < text.size() && kIsPlainInJson[static_cast<unsigned char>(text[plain])]) ++plain;
    Put(text.substr(0, plain));
    if (plain == text.size()) return Put("\"");
    text.remove_prefix(plain + PutOddCharacter(text.substr(plain)));
  }
}

size_t JsonWriter::PutOddCharacter(std::string_view text) {
  constexpr std::string_view kShortForms = "\"\\bfnrt", kHaveShortForm = "\"\\\b\f\n\r\t";
  const size_t bytes = Utf8Length(text);
  if (bytes == 0) {
    Put("\xef\xbf\xbd");
    return MalformedBytesOf(text);
  }
  std::string_view rest = text;
  const char32_t character = TakeCharacter(&rest);
  const size_t form = bytes == 1 ? kHaveShortForm.find(text[0]) : std::string_view::npos;
  if (form != std::string_view::npos && (character >= ' ' || escapes_ != JsonEscapes::kNumeric)) {
    Put("\\").Put(kShortForms.substr(form, 1));
  } else if (character < ' ' || (escapes_ == JsonEscapes::kProtobuf && IsEscapedByProtobuf(character))) {
    PutEscape(character);
  } else {
    Put(text.substr(0, bytes));
  }
  return bytes;
}

void JsonWriter::PutEscape(char32_t character) {
  if (character > 0xffff) {
    PutEscape(0xd800 + ((character - 0x10000) >> 10));
    return PutEscape(0xdc00 + (character & 0x3ff));
  }
  Put(absl::StrCat("\\u", absl::Hex(static_cast<uint32_t>(character), absl::kZeroPad4)));
}

JsonWriter& JsonWriter::Base64(std::string_view bytes) {
  absl::Base64Escape(ToAbsl(bytes), &base64_);
  return Raw("\"").Put(base64_).Put("\"");
}

void AppendJsonString(std::string_view text, std::string* out, JsonEscapes escapes) {
  *out = JsonWriter(escapes, std::move(*out)).String(text).Take();
}

}  // namespace cairn
