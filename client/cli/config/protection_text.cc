#include "client/cli/config/protection_text.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/terminal/text.h"

namespace cairn::client {

std::string ProtectionText(const v1::ConfigProtection& protection) {
  std::vector<std::string> parts;
  if (protection.review()) parts.emplace_back("review");
  if (protection.min_bake_s() > 0)
    parts.push_back("bake " + absl::FormatDuration(absl::Seconds(protection.min_bake_s())));
  for (const std::string& user : protection.pipeline_users()) parts.push_back("pipeline " + Printable(user));
  return absl::StrJoin(parts, ", ");
}

std::string DemandsText(const v1::ConfigDemands& demands) {
  std::vector<std::string> parts;
  if (demands.review()) parts.emplace_back("a second person");
  if (demands.min_bake_s() > 0)
    parts.push_back("a bake of " + absl::FormatDuration(absl::Seconds(demands.min_bake_s())));
  return absl::StrCat("by ", Printable(absl::StrJoin(demands.protections(), ", ")),
                      parts.empty() ? "" : ": a release needs ", absl::StrJoin(parts, " and "));
}

std::string ReleaseCommand(const v1::GetDraftResponse& found) {
  const v1::ConfigDraft& draft = found.draft();
  const bool has_guard = (found.edit().has_guard() ? found.edit().guard() : found.guard()).has_plan();
  const bool is_only_guard =
      found.edit().has_guard() && draft.edits() == 0 && !found.edit().clear() && !found.edit().has_parents();
  const uint32_t bake_s = has_guard || is_only_guard ? 0 : found.demands().min_bake_s();
  return absl::StrCat(
      "cairn config ", (has_guard && !is_only_guard) || bake_s > 0 ? "rollout start " : "publish ",
      Printable(draft.namespace_()), " ", Printable(draft.draft()), " --draft-revision ", draft.revision(),
      bake_s > 0 ? " --bake " + absl::FormatDuration(absl::Seconds(bake_s)) : "");
}

Json ToJson(const v1::ConfigProtection& protection) {
  const auto& users = protection.pipeline_users();
  return {{"scope", protection.scope()},
          {"review", protection.review()},
          {"min_bake_s", protection.min_bake_s()},
          {"pipeline_users", std::vector<std::string>(users.begin(), users.end())}};
}

Json ToJson(const v1::ConfigDemands& demands) {
  const auto& scopes = demands.protections();
  return {{"protections", std::vector<std::string>(scopes.begin(), scopes.end())},
          {"review", demands.review()},
          {"min_bake_s", demands.min_bake_s()}};
}

}  // namespace cairn::client
