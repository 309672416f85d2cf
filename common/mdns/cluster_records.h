// How the members of a cluster appear in multicast DNS. Member m1 of cluster prod is the host m1-prod.local,
// and an instance of _cairn._tcp.local.
//
// Thread safety: pure functions.

#ifndef CAIRN_COMMON_MDNS_CLUSTER_RECORDS_H_
#define CAIRN_COMMON_MDNS_CLUSTER_RECORDS_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/mdns/message.h"
#include "common/url.h"

namespace cairn::mdns {

// Checks the name of a cluster or of a member. The limit lets both fit into one label.
absl::Status CheckNamePart(const std::string& name);

std::string HostOfMember(const std::string& member, const std::string& cluster);
// Returns nullopt if `host` is not the host of a member of `cluster`.
std::optional<std::string> MemberOfHost(const std::string& host, const std::string& cluster);
// Returns the host's name as on the wire.
std::string NameOfMember(const std::string& member, const std::string& cluster);

// Returns _cairn._tcp.local.
std::string NameOfClientService();

// Returns the DNS-SD records of a member's client port. They also name `all_members`, so that a client learns
// of members that are down.
std::set<Record> ClientPortRecords(const std::string& member, const std::string& cluster, uint16_t port,
                                   bool tls, const std::vector<std::string>& all_members);

// Returns the client URLs of `cluster` that have the given scheme. Members that have answered come first. The
// others are assumed to have the port of a member that names them.
std::vector<server::Url> ClientUrlsIn(const std::set<Record>& records, const std::string& cluster, bool tls);

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_CLUSTER_RECORDS_H_
