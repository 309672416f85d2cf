#include "storage/tables/consul/consul_records.h"

#include <xxhash.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace cairn::storage {

namespace {

constexpr char kMarks = 'k';
constexpr char kSessions = 's';
constexpr char kNodes = 'n';
constexpr char kInstances = 'i';
constexpr char kHeld = 'h';
constexpr char kCreators = 'c';
constexpr char kDelays = 'd';
constexpr char kEnded = 'e';
constexpr char kConsulSeparator = '\0';  // neither names of nodes nor ids of sessions hold one

std::string KeyIn(char table, std::string_view rest) {
  std::string key;
  key.reserve(2 + rest.size());
  key.push_back(kConsulTable);
  key.push_back(table);
  return key.append(rest);
}

std::string KeyIn(char table, std::string_view first, std::string_view second) {
  std::string key = KeyIn(table, first);
  key.push_back(kConsulSeparator);
  return key.append(second);
}

bool IsIn(char table, std::string_view key) {
  return key.size() >= 2 && key[0] == kConsulTable && key[1] == table;
}

}  // namespace

std::string ConsulTtlCheckOf(const cairn::v1::Instance& instance) {
  if (instance.ttl_s() == 0) return {};
  const auto id = instance.metadata().find(kConsulCheckId);
  if (id != instance.metadata().end() && !id->second.empty()) return id->second;
  return std::string("service:").append(ConsulServiceIdOf(instance.id()));
}

int64_t ConsulSessionLeaseS(absl::Duration ttl) {
  return absl::ToInt64Seconds(absl::Ceil(2 * ttl, absl::Seconds(1)));
}

std::string ConsulHeldPrefix() { return KeyIn(kHeld, ""); }

std::pair<std::string_view, std::string_view> SplitConsulHeldKey(std::string_view key) {
  key.remove_prefix(ConsulHeldPrefix().size());
  const size_t end = key.find(kConsulSeparator);
  return {key.substr(0, end), key.substr(end + 1)};
}

std::string ConsulRunCheckId(std::string_view id) {
  constexpr size_t kMostBytes = 64;
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("._-:@+~").find(c) != std::string_view::npos;
  };
  const bool taken = !id.empty() && id.size() <= kMostBytes && std::all_of(id.begin(), id.end(), is_plain) &&
                     absl::ascii_isalnum(static_cast<unsigned char>(id[0]));
  if (taken) return std::string(id);
  const XXH128_hash_t hash = XXH3_128bits(id.data(), id.size());
  return absl::StrCat("consul:", absl::Hex(hash.high64, absl::kZeroPad16),
                      absl::Hex(hash.low64, absl::kZeroPad16));
}

std::string_view ConsulServiceIdOf(std::string_view instance_id) {
  const size_t slash = instance_id.find('/');
  // An id that begins with a slash names no node. Such ids exist only from feature level 3 on.
  return slash == std::string_view::npos || slash == 0 ? instance_id : instance_id.substr(slash + 1);
}

std::string ConsulMarkKey(std::string_view key) { return KeyIn(kMarks, key); }
std::string ConsulSessionKey(std::string_view id) { return KeyIn(kSessions, id); }
std::string ConsulNodeKey(std::string_view node, std::string_view id) { return KeyIn(kNodes, node, id); }
std::string ConsulInstanceKey(std::string_view instance_key, std::string_view id) {
  return KeyIn(kInstances, instance_key, id);
}
std::string ConsulHeldKey(std::string_view session, std::string_view key) {
  return KeyIn(kHeld, session, key);
}
std::string ConsulCreatorKey(std::string_view session, std::string_view user) {
  return KeyIn(kCreators, session, user);
}
std::string ConsulEndedKey(std::string_view session) { return KeyIn(kEnded, session); }
std::string ConsulDelayKey(std::string_view key) { return KeyIn(kDelays, key); }

bool IsConsulSessionKey(std::string_view key) { return IsIn(kSessions, key); }
bool IsConsulDelayKey(std::string_view key) { return IsIn(kDelays, key); }
std::string_view ConsulIdOf(std::string_view session_key) { return session_key.substr(2); }

}  // namespace cairn::storage
