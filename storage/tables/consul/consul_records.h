// How Consul's sessions, locks and flags stand in the system space (layout: docs/formats.md).
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RECORDS_H_
#define CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RECORDS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/consul.pb.h"

namespace cairn::storage {

// The first byte of every key of these tables.
inline constexpr char kConsulTable = 'k';

// ConsulKeyMark of a key of etcd's space; of all keys with a prefix, what their marks' keys begin with.
std::string ConsulMarkKey(std::string_view key);
// ConsulSession, attached to the lease of its TTL; with an empty id what all of them begin with.
std::string ConsulSessionKey(std::string_view id);
// The same by the name of its node; with an empty id what those of the node begin with.
std::string ConsulNodeKey(std::string_view node, std::string_view id);
// Empty records, which say which sessions end with an instance (its key in the registry's table), …
std::string ConsulInstanceKey(std::string_view instance_key, std::string_view id);
// … and which keys a session holds (with an empty key: the prefix).
std::string ConsulHeldKey(std::string_view session, std::string_view key);
// An empty record, from feature level kOwners on. The user is a part of the key, so a check of rights never
// reads the disk. An empty user gives the prefix.
std::string ConsulCreatorKey(std::string_view session, std::string_view user);
// An empty record: the key may not be locked until the lease that it is attached to ends.
std::string ConsulDelayKey(std::string_view key);
// An empty record, from feature level kFairGuards on: the session has ended with very many locks. Until this
// record's lease ends, its ConsulHeldKey() stay, and act as ConsulDelayKey().
std::string ConsulEndedKey(std::string_view session);

// Under which an instance that Consul's door registered keeps the id of its TTL check, in its metadata.
inline constexpr char kConsulCheckId[] = "consul-check-id";
// The id of the instance's TTL check, as Consul's clients know it; empty: it has none.
std::string ConsulTtlCheckOf(const cairn::v1::Instance& instance);
// The id, within the registry, of a check that the members run and Consul's clients know as `id`: the same
// where the registry takes it, which wants 1 to 64 letters, digits and . _ - : @ + ~, else one drawn from it.
std::string ConsulRunCheckId(std::string_view id);
// What follows the node in an instance's id; the whole id when it has no node.
std::string_view ConsulServiceIdOf(std::string_view instance_id);

// The seconds that a session lasts without a renewal. As in Consul, these are two TTLs, and Patroni counts on
// both.
int64_t ConsulSessionLeaseS(absl::Duration ttl);

// The prefix of all ConsulHeldKey().
std::string ConsulHeldPrefix();
// Returns the session and the key of a ConsulHeldKey().
std::pair<std::string_view, std::string_view> SplitConsulHeldKey(std::string_view key);

// Of which of the tables a key is.
bool IsConsulSessionKey(std::string_view key);
bool IsConsulDelayKey(std::string_view key);
// The session's id.
std::string_view ConsulIdOf(std::string_view session_key);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RECORDS_H_
