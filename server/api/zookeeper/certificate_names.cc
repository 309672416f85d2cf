#include "server/api/zookeeper/certificate_names.h"

#include <openssl/asn1.h>
#include <openssl/objects.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "common/crypto/x509.h"

namespace cairn::zookeeper {
namespace {

// Java names every other attribute by its OID.
constexpr std::pair<int, std::string_view> kJavaKeywords[] = {
    {NID_commonName, "CN"},          {NID_countryName, "C"},      {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"}, {NID_organizationName, "O"}, {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"},   {NID_domainComponent, "DC"}, {NID_userId, "UID"}};

// Takes the bytes that an OpenSSL function has allocated.
std::optional<std::string> TakeBytes(unsigned char* bytes, int size) {
  std::optional<std::string> taken;
  if (size >= 0) taken.emplace(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
  OPENSSL_free(bytes);
  return taken;
}

std::optional<std::string> TextOfAttribute(const ASN1_STRING* value) {
  constexpr auto kTextTypes =
      B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING | B_ASN1_IA5STRING | B_ASN1_BMPSTRING | B_ASN1_UTF8STRING;
  if ((ASN1_tag2bit(ASN1_STRING_type(value)) & kTextTypes) == 0) return std::nullopt;
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  return TakeBytes(bytes, size);
}

std::string HexOfAttribute(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &bytes);
  return "#" + absl::BytesToHexString(TakeBytes(bytes, size).value_or(""));
}

std::string EscapedAsInJava(std::string_view text) {
  constexpr std::string_view kSpecial = ",=+<>#;\"\\";
  const size_t first = text.find_first_not_of(" \r");
  const size_t last = text.find_last_not_of(" \r");
  std::string escaped;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\0') {
      escaped += "\\00";
      continue;
    }
    if (at < first || at > last || kSpecial.find(text[at]) != std::string_view::npos) escaped += '\\';
    escaped += text[at];
  }
  return escaped;
}

std::string AttributeAsInJava(const X509_NAME_ENTRY* attribute) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(attribute);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(attribute);
  for (const auto& [nid, keyword] : kJavaKeywords) {
    if (nid != OBJ_obj2nid(type)) continue;
    const std::optional<std::string> text = TextOfAttribute(value);
    return std::string(keyword) + "=" + (text.has_value() ? EscapedAsInJava(*text) : HexOfAttribute(value));
  }
  std::array<char, 1025> oid = {};  // An identity that is longer than 1,024 bytes does not count.
  OBJ_obj2txt(oid.data(), oid.size(), type, /*no_name=*/1);
  return std::string(oid.data()) + "=" + HexOfAttribute(value);
}

// As X500Principal.getName(): the parts come in reverse order, but the attributes within a part do not.
std::string NameAsInJava(const X509_NAME* name) {
  std::vector<std::string> parts;
  int last_part = -1;
  for (int at = 0; at < X509_NAME_entry_count(name); ++at) {
    const X509_NAME_ENTRY* attribute = X509_NAME_get_entry(name, at);
    const int part = X509_NAME_ENTRY_set(attribute);
    std::string& text =
        std::exchange(last_part, part) == part ? parts.back().append("+") : parts.emplace_back();
    text += AttributeAsInJava(attribute);
  }
  return absl::StrJoin(parts.rbegin(), parts.rend(), ",");
}

}  // namespace

std::vector<std::string> CertificateNames(const X509* certificate) {
  if (certificate == nullptr) return {};
  const X509_NAME* subject = X509_get_subject_name(certificate);
  std::vector<std::string> names = {NameAsInJava(subject), DescribeName(subject)};
  if (names.front() == names.back()) names.pop_back();
  std::erase(names, "");
  return names;
}

}  // namespace cairn::zookeeper
