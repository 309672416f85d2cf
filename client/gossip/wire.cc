#include "client/gossip/wire.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "client/gossip/limits.h"
#include "client/gossip/table.h"

namespace cairn::gossip {
namespace {

bool IsId(const std::string& text) { return ParseId(text).has_value(); }

bool IsValidEntry(const Entry& entry) {
  const bool has_record = entry.record().size() == entry.size();
  return IsId(entry.agent()) && entry.version() <= kHighestVersion && State_IsValid(entry.state()) &&
         entry.run() != 0 && entry.size() <= kMostRecordBytes &&
         (has_record ? HashOf(entry.record()) == entry.digest() : entry.record().empty()) &&
         (entry.accuser().empty() || IsId(entry.accuser()));
}

bool IsValidKind(const Message& message) {
  if (message.has_ping_for()) return IsId(message.ping_for().target());
  if (message.has_repair()) return message.repair().bucket_hashes_size() == static_cast<int>(kBuckets);
  if (!message.has_repair_answer()) return true;
  const RepairAnswer& answer = message.repair_answer();
  return answer.index() < answer.count() && answer.count() <= kMostAgents &&
         std::all_of(answer.entries().begin(), answer.entries().end(), IsValidEntry);
}

}  // namespace

std::optional<std::string> IdOf(const AgentAddress& address) {
  if (address.port == 0) return std::nullopt;
  char text[INET6_ADDRSTRLEN];
  if (in_addr v4{}; inet_pton(AF_INET, address.ip.c_str(), &v4) == 1) {
    const uint32_t first_byte = ntohl(v4.s_addr) >> 24;
    if (first_byte == 0 || (first_byte >= 224 && first_byte < 240) || first_byte == 255) return std::nullopt;
    return absl::StrCat(inet_ntop(AF_INET, &v4, text, sizeof text), ":", address.port);
  }
  in6_addr v6{};
  if (inet_pton(AF_INET6, address.ip.c_str(), &v6) != 1 || IN6_IS_ADDR_UNSPECIFIED(&v6) ||
      IN6_IS_ADDR_MULTICAST(&v6) || IN6_IS_ADDR_LINKLOCAL(&v6) || IN6_IS_ADDR_V4MAPPED(&v6)) {
    return std::nullopt;
  }
  return absl::StrCat("[", inet_ntop(AF_INET6, &v6, text, sizeof text), "]:", address.port);
}

std::optional<AgentAddress> ParseId(std::string_view id) {
  const size_t colon = id.rfind(':');
  if (colon == std::string_view::npos || colon < 2) return std::nullopt;
  AgentAddress address;
  address.ip = id.starts_with('[') ? id.substr(1, colon - 2) : id.substr(0, colon);
  std::from_chars(id.data() + colon + 1, id.data() + id.size(), address.port);
  if (IdOf(address) != id) return std::nullopt;
  return address;
}

std::optional<Message> ParseMessage(std::string_view bytes) {
  Message message;
  if (bytes.size() > kDatagramBytes ||
      !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) || !IsId(message.from()) ||
      message.from_run() == 0 || !IsValidKind(message) ||
      !std::all_of(message.rumours().begin(), message.rumours().end(), IsValidEntry)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace cairn::gossip
