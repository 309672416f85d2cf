// Paths of keys with doubled slashes, such as /v1/kv/a//b or /v1/kv//a.
//
// Consul redirects them to the path with single slashes, so programs with a stray slash work there. But
// etcd's keys may have such slashes. A read therefore finds the key as it was asked for, or else the merged
// one. A write never changes the merged key, because an unset variable in a script doubles a slash too. It is
// refused if only that key exists.
//
// Thread safety: the core loop's thread, except for the result of ShowOneSpelling().
#ifndef CAIRN_SERVER_API_CONSUL_KEYS_DOUBLED_SLASHES_H_
#define CAIRN_SERVER_API_CONSUL_KEYS_DOUBLED_SLASHES_H_

#include <cstdint>
#include <string>

#include "absl/functional/any_invocable.h"
#include "server/api/consul/keys/store_reads.h"

namespace cairn::server {

// Which form of the key or prefix exists.
enum class KeySpelling : uint8_t {
  kAsked,   // also if the caller may not read the merged one
  kMerged,  // and not the one that was asked for
  kNeither,
  kOnlyMergedReadable,  // The caller must not learn whether the other one exists.
};
void FindKeySpelling(const ConsulStoreOptions& options, const Caller& caller, const HttpRequest& request,
                     absl::AnyInvocable<void(KeySpelling)> done);

// For rows of both forms. Passes on those of the form that was asked for, or else the others.
StoreReads::RenderRows ShowOneSpelling(StoreReads::RenderRows show);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_KEYS_DOUBLED_SLASHES_H_
