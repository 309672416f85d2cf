#include "storage/tables/zookeeper/node_access.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <set>
#include <utility>
#include <vector>

#include "common/zookeeper/paths.h"

namespace cairn::zookeeper {
namespace {

constexpr std::string_view kAuthScheme = "auth";
// Bounds what the scheme `auth` adds to one ACL.
constexpr size_t kMaxOwnEntryBytes = 64 << 10;
// The index of an ACL takes about as long to build as so many scans.
constexpr int kScansBeforeIndex = 32;

// The id of an `ip` entry: an address, optionally with the length of a prefix.
struct IpRange {
  auto operator<=>(const IpRange&) const = default;

  // The range of the addresses that begin with the same `length` bits.
  IpRange Prefix(size_t length) const {
    IpRange prefix{.is_ipv6 = is_ipv6, .bits = length};
    std::copy_n(bytes.begin(), length / 8, prefix.bytes.begin());
    if (length % 8 != 0) prefix.bytes[length / 8] = bytes[length / 8] & (0xFF00 >> (length % 8));
    return prefix;
  }
  bool Contains(const IpRange& other) const { return Prefix(bits) == other.Prefix(bits); }

  std::array<uint8_t, 16> bytes = {};
  bool is_ipv6 = false;
  size_t bits = 0;
};

std::optional<IpRange> ParseIpRange(std::string_view id) {
  const std::string address(id.substr(0, id.find('/')));
  IpRange range{.is_ipv6 = address.find(':') != std::string::npos};
  if (address.find('\0') != std::string::npos ||
      inet_pton(range.is_ipv6 ? AF_INET6 : AF_INET, address.c_str(), range.bytes.data()) != 1) {
    return std::nullopt;
  }
  const size_t all_bits = range.bits = range.is_ipv6 ? 128 : 32;
  if (address.size() == id.size()) return range;
  const char* const end = id.data() + id.size();
  const std::from_chars_result parsed = std::from_chars(id.data() + address.size() + 1, end, range.bits);
  if (parsed.ec != std::errc() || parsed.ptr != end || range.bits > all_bits) return std::nullopt;
  return range;
}

// False only if the entry `id` cannot contain `address`. This spares most entries of a long ACL the exact
// parser, which takes ten times as long.
bool MayContain(std::string_view id, const IpRange& address) {
  if (address.is_ipv6) return id.find(':') != std::string_view::npos;
  uint32_t network = 0;
  uint32_t number = 0;
  bool has_length = false;
  for (const char character : id) {
    if (character >= '0' && character <= '9') {
      number = number * 10 + static_cast<uint32_t>(character - '0');
    } else if (character == '.' || character == '/') {
      network = network << 8 | std::exchange(number, 0);
      has_length = character == '/';
    } else {
      return false;
    }
  }
  if (!has_length) network = network << 8 | std::exchange(number, 32);
  uint32_t own = 0;
  std::memcpy(&own, address.bytes.data(), sizeof own);
  return number == 0 || (number <= 32 && (network ^ ntohl(own)) >> (32 - number) == 0);
}

std::vector<IpRange> AddressesOf(const Identities& identities) {
  std::vector<IpRange> addresses;
  for (const Identity& identity : identities) {
    if (identity.scheme() != kIpScheme) continue;
    if (const std::optional<IpRange> address = ParseIpRange(identity.id())) addresses.push_back(*address);
  }
  return addresses;
}

bool IsAnyone(const AclEntry& entry) { return entry.scheme == "world" && entry.id == "anyone"; }

bool IsValidEntry(const AclEntry& entry) {
  if (entry.scheme == kIpScheme) return ParseIpRange(entry.id).has_value();
  if (entry.scheme == kX509Scheme) return entry.id.find('=') != std::string_view::npos;
  if (entry.scheme != kDigestScheme) return IsAnyone(entry);
  // ZooKeeper splits USER:HASH at the colons, and drops empty parts at the end.
  return std::ranges::count(entry.id.substr(0, entry.id.find_last_not_of(':') + 1), ':') == 1;
}

bool RangeContains(std::string_view id, const IpRange& address) {
  if (!MayContain(id, address)) return false;
  const std::optional<IpRange> range = ParseIpRange(id);
  return range.has_value() && range->Contains(address);
}

// Returns false if the entries do not fit.
bool AddOwnEntries(int32_t permissions, const Identities& identities, size_t* spare_bytes,
                   std::vector<AclEntry>* entries) {
  for (const Identity& identity : identities) {
    if (identity.scheme() == kIpScheme) continue;
    const size_t bytes = 3 * sizeof(int32_t) + identity.scheme().size() + identity.id().size();
    if (bytes > *spare_bytes) return false;
    *spare_bytes -= bytes;
    entries->push_back({permissions, identity.scheme(), identity.id()});
  }
  return true;
}

void NeedsOfPart(const Operation& part, storage::NeedVisitor visit) {
  // The name of a sequential node is not known yet, so the grant must cover all children of the parent.
  const bool needs_parent = part.is_sequential() && part.path.starts_with('/');
  visit(storage::Need::ZooKeeper(part.op == Op::kCheck ? internal::ZOOKEEPER_READ : internal::ZOOKEEPER_WRITE,
                                 needs_parent ? ParentOf(part.path) : part.path));
}

}  // namespace

bool AclAllows(std::string_view stored_acl, int32_t permissions, const Asker& asker) {
  if (stored_acl.empty() || asker.passes_acls) return true;
  const std::vector<IpRange> addresses = AddressesOf(asker.identities);
  JuteReader reader(stored_acl);
  for (size_t left = reader.Count(); left > 0; --left) {
    const AclEntry entry{reader.Int(), reader.String(), reader.String()};
    if ((entry.permissions & permissions) == 0) continue;
    if (entry.scheme == kIpScheme) {
      for (const IpRange& address : addresses) {
        if (RangeContains(entry.id, address)) return true;
      }
      continue;
    }
    if (IsAnyone(entry)) return true;
    for (const Identity& identity : asker.identities) {
      if (entry.id == identity.id() && entry.scheme == identity.scheme()) return true;
    }
  }
  return false;
}

// The entries of an ACL that give a permission.
class AclChecker::Index {
 public:
  Index(std::string_view stored_acl, int32_t permissions) {
    for (const AclEntry& entry : DecodeAcl(stored_acl)) {
      if ((entry.permissions & permissions) == 0) continue;
      if (entry.scheme != kIpScheme) {
        has_anyone_ = has_anyone_ || IsAnyone(entry);
        names_.emplace(entry.scheme, entry.id);
      } else if (const std::optional<IpRange> range = ParseIpRange(entry.id)) {
        ranges_.insert(range->Prefix(range->bits));
        lengths_.insert(range->bits);
      }
    }
  }

  bool Names(const Identities& identities) const {
    for (const IpRange& address : AddressesOf(identities)) {
      for (const size_t length : lengths_) {
        if (ranges_.contains(address.Prefix(length))) return true;
      }
    }
    return has_anyone_ || std::any_of(identities.begin(), identities.end(), [this](const Identity& identity) {
             return names_.contains({identity.scheme(), identity.id()});
           });
  }

 private:
  bool has_anyone_ = false;
  std::set<std::pair<std::string_view, std::string_view>> names_;  // scheme and id
  std::set<IpRange> ranges_;
  std::set<size_t> lengths_;  // of the ranges
};

AclChecker::AclChecker(std::string_view stored_acl, int32_t permissions)
    : stored_acl_(stored_acl), permissions_(permissions) {}

AclChecker::~AclChecker() = default;

bool AclChecker::Allows(const Asker& asker) {
  if (stored_acl_.empty() || asker.passes_acls) return true;
  if (scans_++ < kScansBeforeIndex) return AclAllows(stored_acl_, permissions_, asker);
  if (index_ == nullptr) index_ = std::make_unique<Index>(stored_acl_, permissions_);
  return index_->Names(asker.identities);
}

std::optional<std::string> StoredAcl(std::string_view requested, const Identities& identities,
                                     size_t* spare_bytes, bool* is_too_long) {
  if (requested == kOpenAcl) return std::string();
  std::vector<AclEntry> entries;
  std::set<AclEntry> seen;
  const size_t spare_before = *spare_bytes;
  for (const AclEntry& entry : DecodeAcl(requested)) {
    if (!seen.insert(entry).second) continue;
    if (entry.scheme == kAuthScheme) {
      const size_t count = entries.size();
      if (!AddOwnEntries(entry.permissions, identities, spare_bytes, &entries) ||
          spare_before - *spare_bytes > kMaxOwnEntryBytes) {
        if (is_too_long != nullptr) *is_too_long = true;
        return std::nullopt;
      }
      if (entries.size() == count) return std::nullopt;  // The asker has not authenticated.
    } else if (IsValidEntry(entry)) {
      entries.push_back(entry);
    } else {
      return std::nullopt;
    }
  }
  if (entries.empty()) return std::nullopt;
  return EncodeAcl(entries);
}

std::string ShownAcl(std::string_view stored_acl, const Asker& asker) {
  if (stored_acl.empty()) return std::string(kOpenAcl);
  if (AclAllows(stored_acl, kMayAdmin, asker)) return std::string(stored_acl);
  std::vector<AclEntry> entries = DecodeAcl(stored_acl);
  std::vector<std::string> masked(entries.size());
  for (size_t i = 0; i < entries.size(); ++i) {
    if (entries[i].scheme != kDigestScheme) continue;
    entries[i].id = masked[i].append(entries[i].id.substr(0, entries[i].id.find(':'))).append(":x");
  }
  return EncodeAcl(entries);
}

void NeedsOfWrite(const Request& request, storage::NeedVisitor visit) {
  if (request.operation.op != Op::kMulti) return NeedsOfPart(request.operation, visit);
  for (const Operation& part : request.parts) NeedsOfPart(part, visit);
  if (request.parts.empty())
    visit({.kind = storage::Need::Kind::kAnyGrant, .right = internal::ZOOKEEPER_READ});
}

}  // namespace cairn::zookeeper
