#include "client/bridge/consul_rights.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/bridge/json_fields.h"
#include "common/message_text.h"

namespace cairn::client::bridge {

bool IsFilteredByRights(const Answer& answer) {
  const auto filtered = answer.headers.find("x-consul-results-filtered-by-acls");
  return filtered != answer.headers.end() && filtered->second == "true";
}

absl::Status MayNotRead(const std::string& what) {
  return WithCause(absl::PermissionDeniedError("the token may not read " + what), Cause::kRight);
}

absl::Status NotConsul(const std::string& path) {
  return WithCause(
      absl::InvalidArgumentError(absl::StrCat("the answer to GET ", path, " is not that of Consul's API")),
      Cause::kWrongAddress);
}

absl::StatusOr<bool> CheckMayRead(Servers& servers, const std::vector<std::string>& services,
                                  const std::vector<std::string>& nodes) {
  constexpr size_t kMostQuestions = 64;
  std::vector<Fields> questions;
  for (const std::vector<std::string>* names : {&services, &nodes}) {
    for (const std::string& name : *names)
      questions.push_back(
          {{"Resource", names == &nodes ? "node" : "service"}, {"Segment", name}, {"Access", "read"}});
  }
  while (!questions.empty()) {
    const auto part = questions.begin() + static_cast<ptrdiff_t>(std::min(kMostQuestions, questions.size()));
    const absl::StatusOr<Answer> answer = servers.Ask({.method = "POST",
                                                       .path = "/v1/internal/acl/authorize",
                                                       .body = TextOf(std::vector(questions.begin(), part)),
                                                       .accepts = {400, 401, 403, 404, 405, 501}});
    if (!answer.ok()) return answer.status();
    const Fields verdicts = ParseWhole(answer->body);
    if (answer->status != 200 || !verdicts.is_array()) return false;
    for (const Fields& verdict : verdicts) {
      if (TextIn(verdict, "Allow") != "false") continue;
      const std::string resource = TextIn(verdict, "Resource"), name = TextIn(verdict, "Segment");
      return MayNotRead(name == kProbeName ? absl::StrCat("all ", resource, "s")
                                           : absl::StrCat("the ", resource, " ", QuotedInMessage(name)));
    }
    questions.erase(questions.begin(), part);
  }
  return true;
}

}  // namespace cairn::client::bridge
