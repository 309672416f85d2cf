// A list of which every member knows a part: asks all of them, and puts it together. A member that does not
// answer is named with its reason, and the others' parts are answered all the same.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_ASK_MEMBERS_H_
#define CAIRN_SERVER_CORE_KERNEL_ASK_MEMBERS_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"

namespace cairn::server {

using MemberAnswers = std::map<uint64_t, absl::StatusOr<std::string>>;  // by member

// `own_answer`: this member's. Calls `done` once, with an answer of each member.
void AskMembers(const Kernel& kernel, MemberQueries& queries, QueryKind kind, const std::string& question,
                std::string own_answer, absl::Duration time_limit,
                absl::AnyInvocable<void(MemberAnswers answers)> done);

// Response: a message with `more` and `unanswered`, and parts of the same kind in the answers. `items`: its
// list, which gets at most `limit` in the order that `key_of` an item gives. It leaves out each item for
// which `is_shown` is false.
template <typename Response, typename Items, typename KeyOf, typename IsShown>
void PutTogether(const MemberAnswers& answers, Items* (Response::*items)(), int limit, const KeyOf& key_of,
                 const IsShown& is_shown, Response* response) {
  Items& all = *(response->*items)();
  for (const auto& [member, answer] : answers) {
    Response part;
    if (answer.ok() && part.ParseFromString(*answer)) {
      for (auto& item : *(part.*items)()) {
        if (is_shown(item)) *all.Add() = std::move(item);
      }
      if (part.more()) response->set_more(true);
      continue;
    }
    auto* unanswered = response->add_unanswered();
    unanswered->set_member_id(member);
    unanswered->set_reason(answer.ok() ? "its answer does not parse"
                                       : std::string(answer.status().message()));
  }
  std::stable_sort(all.begin(), all.end(),
                   [&](const auto& a, const auto& b) { return key_of(a) < key_of(b); });
  if (all.size() <= limit) return;
  response->set_more(true);
  all.DeleteSubrange(limit, all.size() - limit);
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_ASK_MEMBERS_H_
