#include "server/core/kernel/ask_members.h"

#include <memory>
#include <utility>
#include <vector>

namespace cairn::server {

void AskMembers(const Kernel& kernel, MemberQueries& queries, QueryKind kind, const std::string& question,
                std::string own_answer, absl::Duration time_limit,
                absl::AnyInvocable<void(MemberAnswers answers)> done) {
  struct Gathering {
    MemberAnswers answers;
    size_t left = 0;
    absl::AnyInvocable<void(MemberAnswers answers)> done;
    void Add(raft::NodeId member, absl::StatusOr<std::string> answer) {
      answers.emplace(member.value(), std::move(answer));
      if (--left == 0) done(std::move(answers));
    }
  };
  const auto gathering = std::make_shared<Gathering>();
  gathering->done = std::move(done);
  std::vector<MemberInfo> others = kernel.Members();
  std::erase_if(others, [&](const MemberInfo& member) { return member.id == kernel.self(); });
  gathering->left = others.size() + 1;
  for (const MemberInfo& member : others) {
    queries.Ask(member.id, kind, question, time_limit,
                [gathering, id = member.id](absl::StatusOr<std::string> answer) {
                  gathering->Add(id, std::move(answer));
                });
  }
  gathering->Add(kernel.self(), std::move(own_answer));
}

}  // namespace cairn::server
