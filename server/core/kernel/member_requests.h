// Changes of members as callers ask for them: addresses checked, ids chosen, before the kernel is asked.
//
// Thread safety: free functions; the kernel's are for the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_MEMBER_REQUESTS_H_
#define CAIRN_SERVER_CORE_KERNEL_MEMBER_REQUESTS_H_

#include <optional>
#include <string>
#include <vector>

#include "google/protobuf/repeated_field.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"

namespace cairn::server {

using RepeatedString = google::protobuf::RepeatedPtrField<std::string>;

// In the spelling of our own flags, sorted as etcd does. nullopt: there is none, or one that is no
// http://HOST:PORT or https://HOST:PORT, or one twice.
std::optional<std::vector<std::string>> CheckedPeerUrls(const RepeatedString& given);

// An id that no member has. (Ids of removed members are refused by the store.)
raft::NodeId PickMemberId(const Kernel& kernel, Random& random);

// Calls `done` with kOk once Kernel::IsPublished(), or with an error on which clients try again. A client
// that replaces its endpoints by a list without URLs could never call again.
void AwaitPublication(Kernel& kernel, const Caller& caller, Kernel::ErrorDone done);

// As Members() shows it now; nullopt when it is not there.
std::optional<MemberInfo> FindMember(const Kernel& kernel, raft::NodeId id);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_MEMBER_REQUESTS_H_
