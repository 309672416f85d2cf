// Reads the members' answers to a question of cairn.v1.Access.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_API_ACCESS_MEMBER_LISTS_H_
#define CAIRN_SERVER_API_ACCESS_MEMBER_LISTS_H_

#include <algorithm>
#include <string>
#include <vector>

#include "proto/cairn/v1/access.pb.h"
#include "server/core/kernel/ask_members.h"

namespace cairn::server {

// Adds a source to `*all` for each member, and calls `take(part)` for each member that has answered.
template <typename Response, typename Take>
void ReadMemberLists(const std::vector<MemberInfo>& members, const MemberAnswers& answers, Response* all,
                     Take take) {
  for (const auto& [id, answer] : answers) {
    v1::CallerSource& source = *all->add_sources();
    source.set_member_id(id);
    const auto member = std::ranges::find(members, raft::NodeId(id), &MemberInfo::id);
    if (member != members.end()) source.set_name(member->name);
    Response part;
    if (!answer.ok() || !part.ParseFromString(*answer) || part.sources().empty()) {
      source.set_problem(answer.ok() ? "its answer does not parse" : std::string(answer.status().message()));
      continue;
    }
    source.set_since_unix_s(part.sources(0).since_unix_s());
    take(part);
  }
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_MEMBER_LISTS_H_
