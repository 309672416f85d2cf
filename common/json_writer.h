// Writes compact JSON without building a tree. The writer adds the commas, and the caller keeps the brackets
// balanced.
//
// Thread safety: none.
#ifndef CAIRN_COMMON_JSON_WRITER_H_
#define CAIRN_COMMON_JSON_WRITER_H_

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

namespace cairn {

// Each style replaces bytes that are not UTF-8 with U+FFFD.
enum class JsonEscapes : uint8_t {
  kShort,     // \n and the like where JSON has them, as nlohmann::json writes
  kNumeric,   // \u00XX for each control character
  kProtobuf,  // kShort, and also "<", ">" and invisible characters, as the printer of Protocol Buffers writes
};

class JsonWriter {
 public:
  // The JSON follows `beginning`.
  explicit JsonWriter(JsonEscapes escapes = JsonEscapes::kShort, std::string beginning = {})
      : text_(std::move(beginning)), begin_(text_.size()), size_(begin_), escapes_(escapes) {}

  JsonWriter& BeginObject() { return Open("{"); }
  JsonWriter& EndObject() { return Close('}'); }
  JsonWriter& BeginList() { return Open("["); }
  JsonWriter& EndList() { return Close(']'); }
  JsonWriter& Name(std::string_view name) {
    String(name).needs_comma_ = false;
    return Put(":");
  }
  // For a name with its quotes and its colon, or any other text after which a value follows.
  JsonWriter& Open(std::string_view json) {
    Raw(json).needs_comma_ = false;
    return *this;
  }

  JsonWriter& String(std::string_view text);
  JsonWriter& Base64(std::string_view bytes);
  JsonWriter& Bool(bool value) { return Raw(value ? "true" : "false"); }
  JsonWriter& Null() { return Raw("null"); }
  JsonWriter& Number(std::integral auto number) { return Raw("").PutNumber(number); }
  // JavaScript's numbers lose digits above 53 bits.
  JsonWriter& QuotedNumber(std::integral auto number) { return Raw("\"").PutNumber(number).Put("\""); }
  // Adds a value that is JSON already.
  JsonWriter& Raw(std::string_view json) {
    if (std::exchange(needs_comma_, true)) Put(",");
    return Put(json);
  }

  // What has been written so far.
  std::string_view text() const { return {text_.data(), size_}; }
  // Saves copies if about this many further bytes follow.
  void Reserve(size_t bytes) { text_.reserve(size_ + bytes + std::min(bytes, kGrowthBytes)); }
  // Returns the text, followed by `ending`. The writer must not be used afterwards.
  std::string Take(std::string_view ending = "") {
    Put(ending).text_.resize(size_);
    return std::move(text_);
  }

 private:
  static constexpr size_t kGrowthBytes = 32 << 10;  // the most unused space that Grow() fills
  static constexpr size_t kNumberBytes = 20;

  // Returns the place for that many bytes.
  char* Space(size_t bytes) {
    if (text_.size() - size_ < bytes) Grow(bytes);
    return text_.data() + size_;
  }
  void Grow(size_t bytes);
  JsonWriter& Put(std::string_view bytes) {
    if (!bytes.empty()) std::memcpy(Space(bytes.size()), bytes.data(), bytes.size());
    size_ += bytes.size();
    return *this;
  }
  JsonWriter& PutNumber(std::integral auto number) {
    char* const at = Space(kNumberBytes);
    size_ += static_cast<size_t>(std::to_chars(at, at + kNumberBytes, number).ptr - at);
    return *this;
  }
  JsonWriter& Close(char bracket) {
    needs_comma_ = true;
    return Put({&bracket, 1});
  }
  // Writes the first character, which is not plain ASCII, and returns its bytes.
  size_t PutOddCharacter(std::string_view text);
  void PutEscape(char32_t character);

  std::string text_;  // It is longer than `size_`, so that most appends are one copy without a call.
  const size_t begin_;
  size_t size_;
  const JsonEscapes escapes_;
  bool needs_comma_ = false;
  std::string base64_;  // kept for its memory
};

// Appends `text` in quotes.
void AppendJsonString(std::string_view text, std::string* out, JsonEscapes escapes = JsonEscapes::kNumeric);

}  // namespace cairn

#endif  // CAIRN_COMMON_JSON_WRITER_H_
