#include "common/dns/dns_sd.h"

#include <xxhash.h>

#include <algorithm>
#include <charconv>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace cairn::server {
namespace {

constexpr size_t kLabelHashDigits = 12;
constexpr size_t kLabelTextBytes = 40;
constexpr size_t kTextEntryBytes = 255;

uint64_t LabelHash(std::string_view text, std::string_view salt) {
  const uint64_t hash = XXH3_64bits_withSeed(text.data(), text.size(), XXH3_64bits(salt.data(), salt.size()));
  return hash >> (64 - 4 * kLabelHashDigits);
}

}  // namespace

std::string DnsSdLabel(std::string_view text, std::string_view salt) {
  std::string label(text.substr(0, kLabelTextBytes));
  for (char& c : label) {
    const auto byte = static_cast<unsigned char>(c);
    c = absl::ascii_isalnum(byte) ? absl::ascii_tolower(byte) : '-';
  }
  return absl::StrFormat("%s-%012x", label, LabelHash(text, salt));
}

bool IsDnsSdLabel(std::string_view label) {
  if (label.size() <= kLabelHashDigits) return false;
  const std::string_view end = label.substr(label.size() - kLabelHashDigits - 1);
  return end.front() == '-' &&
         std::ranges::all_of(end.substr(1), [](unsigned char c) { return absl::ascii_isxdigit(c); });
}

bool IsDnsSdLabelOf(std::string_view label, std::string_view text) {
  const std::string_view digits = label.substr(label.size() - std::min(label.size(), kLabelHashDigits));
  uint64_t hash = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), hash, 16);
  return hash == LabelHash(text, "") && absl::AsciiStrToLower(std::string(label)) == DnsSdLabel(text);
}

std::string DnsSdText(const v1::Instance& instance) {
  std::string tags;
  for (const std::string& tag : instance.tags()) {
    const std::string longer = absl::StrCat(tags, tags.empty() ? "tags=" : ",", tag);
    if (longer.size() <= kTextEntryBytes && tag.find(',') == std::string::npos) tags = longer;
  }
  std::string data;
  for (const std::string& entry : {instance.zone().empty() ? "" : "zone=" + instance.zone(),
                                   instance.version().empty() ? "" : "version=" + instance.version(), tags}) {
    if (entry.empty() || entry.size() > kTextEntryBytes) continue;
    data.push_back(static_cast<char>(entry.size()));
    data += entry;
  }
  // A record without entries holds one empty string.
  return data.empty() ? std::string(1, '\0') : data;
}

}  // namespace cairn::server
