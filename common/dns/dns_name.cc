#include "common/dns/dns_name.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/dns/dns_sd.h"
#include "common/hex.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxLabelBytes = 63;
constexpr size_t kMaxHostBytes = 253;
constexpr size_t kMaxDomainBytes = 128;  // what stands before it needs room: a name has 255 at most

using Labels = std::span<const std::string>;

bool Is(const std::string& label, absl::string_view word) { return absl::EqualsIgnoreCase(label, word); }

bool IsUnderscored(const std::string& label) { return label.size() > 1 && label.front() == '_'; }

// Any other label with an underscore can be the name of a service.
bool IsTransport(const std::string& label) { return Is(label, "_tcp") || Is(label, "_udp"); }

std::optional<boost::asio::ip::address> ParseAddressLabel(const std::string& label) {
  if (!std::all_of(label.begin(), label.end(), [](unsigned char c) { return absl::ascii_isxdigit(c); })) {
    return std::nullopt;
  }
  const std::string bytes = HexToBytes(label);
  if (label.size() == 8) {
    boost::asio::ip::address_v4::bytes_type v4;
    std::copy(bytes.begin(), bytes.end(), v4.begin());
    return boost::asio::ip::address_v4(v4);
  }
  if (label.size() == 32) {
    boost::asio::ip::address_v6::bytes_type v6;
    std::copy(bytes.begin(), bytes.end(), v6.begin());
    return boost::asio::ip::address_v6(v6);
  }
  return std::nullopt;
}

DnsSubject Of(DnsSubject::Kind kind) {
  DnsSubject subject;
  subject.kind = kind;
  return subject;
}

// Takes "VALUE.word" off the end of `rest`. False: there is the word alone.
bool TakeQualifier(Labels* rest, absl::string_view word, std::string* value) {
  if (rest->empty() || !Is(rest->back(), word)) return true;
  if (rest->size() == 1) return false;
  *value = (*rest)[rest->size() - 2];
  *rest = rest->first(rest->size() - 2);
  return true;
}

Labels WithoutDatacenter(Labels rest, const std::string& datacenter) {
  return Is(rest.back(), datacenter) ? rest.first(rest.size() - 1) : rest;
}

DnsSubject ParseAddr(Labels before) {
  if (before.empty()) return Of(DnsSubject::Kind::kEmpty);
  const auto address = before.size() == 1 ? ParseAddressLabel(before[0]) : std::nullopt;
  if (!address) return Of(DnsSubject::Kind::kUnknown);
  DnsSubject subject = Of(DnsSubject::Kind::kAddress);
  subject.address = *address;
  return subject;
}

DnsSubject ParseNode(Labels before) {
  if (before.empty()) return Of(DnsSubject::Kind::kEmpty);
  DnsSubject subject;
  subject.node = absl::StrJoin(before, ".");
  boost::system::error_code is_name;
  subject.address = boost::asio::ip::make_address(subject.node, is_name);
  subject.kind = is_name ? DnsSubject::Kind::kNode : DnsSubject::Kind::kAddress;
  return subject;
}

DnsSubject ParseService(Labels before, DnsSubject subject) {
  // As in Consul, all labels before the service are one tag, such as v1.0.1.
  if (before.size() > 2 && !IsUnderscored(before.back())) {
    subject.tag = absl::StrJoin(before.first(before.size() - 1), ".");
    before = before.last(1);
  }
  switch (before.size()) {
    case 0:
      return Of(DnsSubject::Kind::kEmpty);
    case 1:
      if (IsTransport(before[0])) return Of(DnsSubject::Kind::kEmpty);
      subject.service = before[0];
      break;
    case 2:
      if (IsUnderscored(before[0]) && IsUnderscored(before[1])) {
        subject.service = before[0].substr(1);
        subject.protocol = before[1].substr(1);
      } else if (IsUnderscored(before[0]) || IsTransport(before[1])) {
        return Of(DnsSubject::Kind::kUnknown);
      } else {
        subject.tag = before[0];
        subject.service = before[1];
      }
      break;
    case 3:
      if (Is(before[0], "_services") && Is(before[1], "_dns-sd") && Is(before[2], "_udp")) {
        subject.kind = DnsSubject::Kind::kServiceNames;
        return subject;
      }
      if (!IsDnsSdLabel(before[0]) || !IsUnderscored(before[1]) || !IsUnderscored(before[2]))
        return Of(DnsSubject::Kind::kUnknown);
      subject.instance = before[0];
      return ParseService(before.subspan(1), std::move(subject));
    default:
      return Of(DnsSubject::Kind::kUnknown);
  }
  subject.kind = DnsSubject::Kind::kService;
  return subject;
}

}  // namespace

absl::StatusOr<DnsLabels> ParseDnsDomain(std::string_view text) {
  const absl::string_view whole(text.data(), text.size());
  const auto bad = [&](absl::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat("\"", whole, "\" is no domain: ", why));
  };
  absl::string_view domain = whole;
  if (absl::EndsWith(domain, ".")) domain.remove_suffix(1);
  if (domain.empty()) return bad("write it like cairn or services.example.com");
  if (domain.size() > kMaxDomainBytes) return bad(absl::StrCat("more than ", kMaxDomainBytes, " bytes"));
  DnsLabels labels = absl::StrSplit(domain, '.');
  for (const std::string& label : labels) {
    const bool plain = std::all_of(label.begin(), label.end(),
                                   [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-'; });
    if (label.empty() || label.size() > kMaxLabelBytes || !plain || label.front() == '-' ||
        label.back() == '-') {
      return bad(
          "each part is 1 to 63 letters, digits and hyphens, and neither begins nor ends with a hyphen");
    }
  }
  return labels;
}

DnsSubject ParseDnsName(const DnsLabels& name, const DnsLabels& domain, const std::string& datacenter) {
  if (name.size() < domain.size() ||
      !std::equal(domain.rbegin(), domain.rend(), name.rbegin(),
                  [](const std::string& a, const std::string& b) { return Is(a, b); })) {
    return Of(DnsSubject::Kind::kOutside);
  }
  Labels rest = Labels(name).first(name.size() - domain.size());
  if (rest.empty()) return Of(DnsSubject::Kind::kApex);
  if (rest.size() == 1 && Is(rest.back(), "ns")) return Of(DnsSubject::Kind::kNameServers);
  if (const Labels before = WithoutDatacenter(rest, datacenter);
      !before.empty() && Is(before.back(), "addr")) {
    return ParseAddr(before.first(before.size() - 1));
  }
  DnsSubject subject;
  if (!TakeQualifier(&rest, "ns", &subject.name_space) || rest.empty() ||
      !TakeQualifier(&rest, "zone", &subject.zone) || rest.empty()) {
    return Of(DnsSubject::Kind::kEmpty);
  }
  rest = WithoutDatacenter(rest, datacenter);
  if (rest.empty()) return Of(DnsSubject::Kind::kEmpty);
  if (Is(rest.back(), "node")) return ParseNode(rest.first(rest.size() - 1));
  if (!Is(rest.back(), "service")) return Of(DnsSubject::Kind::kUnknown);
  return ParseService(rest.first(rest.size() - 1), std::move(subject));
}

std::optional<boost::asio::ip::address> ParseReverseName(const DnsLabels& name) {
  if (name.size() < 2 || !Is(name.back(), "arpa")) return std::nullopt;
  const std::string& family = name[name.size() - 2];
  const DnsLabels parts(name.rbegin() + 2, name.rend());
  if (Is(family, "ip6") && parts.size() == 32) return ParseAddressLabel(absl::StrJoin(parts, ""));
  if (!Is(family, "in-addr") || parts.size() != 4) return std::nullopt;
  boost::system::error_code error;
  const boost::asio::ip::address_v4 address =
      boost::asio::ip::make_address_v4(absl::StrJoin(parts, "."), error);
  if (error) return std::nullopt;
  return address;
}

std::optional<DnsLabels> LabelsOfHost(const std::string& host) {
  if (host.size() > kMaxHostBytes) return std::nullopt;
  absl::string_view name = host;
  if (absl::EndsWith(name, ".")) name.remove_suffix(1);
  DnsLabels labels = absl::StrSplit(name, '.');
  for (const std::string& label : labels) {
    if (label.empty() || label.size() > kMaxLabelBytes) return std::nullopt;
  }
  return labels;
}

std::string AddressLabel(const boost::asio::ip::address& address) {
  const auto hex = [](const auto& bytes) {
    return absl::BytesToHexString(
        absl::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
  };
  return address.is_v4() ? hex(address.to_v4().to_bytes()) : hex(address.to_v6().to_bytes());
}

}  // namespace cairn::server
