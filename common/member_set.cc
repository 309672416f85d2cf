#include "common/member_set.h"

#include "absl/strings/str_cat.h"

namespace cairn::server {

std::string MemberSet::NameOf(size_t number) const {
  if (number == own && observer.has_value())
    return absl::StrCat(prefix, std::string(kObserverInfix), *observer);
  return absl::StrCat(prefix, number);
}

Url MemberSet::PeerUrlOf(size_t number) const {
  return {absl::StrCat(NameOf(number), domain.empty() ? "" : ".", domain), peer_port, /*tls=*/true};
}

std::optional<size_t> MemberSet::NumberOf(std::string_view peer_url) const {
  for (size_t number = 0; number < kMaxSetSize; ++number) {
    if (PeerUrlOf(number).ToString() == peer_url) return number;
  }
  return std::nullopt;
}

bool MemberSet::IsUrlOfObserver(std::string_view peer_url) const {
  const MemberSet observers{
      .prefix = prefix + std::string(kObserverInfix), .domain = domain, .peer_port = peer_port};
  return observers.NumberOf(peer_url).value_or(kMaxSetObservers) < kMaxSetObservers;
}

std::optional<size_t> NumberInName(std::string_view name) {
  const std::string_view label = name.substr(0, name.find('.'));
  const size_t hyphen = label.rfind('-');
  if (hyphen == std::string_view::npos || hyphen == 0) return std::nullopt;
  const std::string digits(label.substr(hyphen + 1));
  if (digits.empty() || digits.size() > 4 || digits.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  const size_t number = std::stoul(digits);
  if (absl::StrCat(number) != digits) return std::nullopt;  // cairn-01 is not cairn-1
  return number;
}

}  // namespace cairn::server
