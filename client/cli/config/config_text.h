// Configurations as the commands of `cairn config` read and show them.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_CONFIG_TEXT_H_
#define CAIRN_CLIENT_CLI_CONFIG_CONFIG_TEXT_H_

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/terminal/json.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// "text", "properties", "json", "yaml", "toml".
std::string FormatName(v1::ConfigFormat format);
std::vector<std::string> FormatNames();
// UNSPECIFIED for what is none of those.
v1::ConfigFormat ParseFormat(std::string_view name);

// "current", "rolling-out", …; of one that is not set, "".
std::string StateName(v1::ReleaseState state);
std::string StateName(v1::RolloutState state);
std::string StateName(v1::ConfigClientState state);

// Milliseconds since 1970 as "2026-01-31 13:59:07", UTC.
std::string TimeText(int64_t ms);
// "child@3" for a parent that is pinned, else its name.
std::string ParentText(const v1::ConfigParent& parent);
// Reads what ParentText writes. INVALID_ARGUMENT: no release follows the @.
absl::StatusOr<v1::ConfigParent> ParseParent(const std::string& text);

Json ToJson(const v1::ConfigHeader& header);
Json ToJson(const v1::ConfigItem& item);
// The author, followed by the client's remark in brackets.
std::string AuthorText(const v1::ConfigRelease& release);
// "written by ann, released by bob". It is AuthorText() if nobody else is known to have written the release.
std::string EditorsAndAuthorText(const v1::ConfigRelease& release);
Json ToJson(const v1::ConfigRelease& release);
Json ToJson(const v1::ConfigDraft& draft);
Json ToJson(const v1::ConfigRetention& retention);
Json ToJson(const v1::ConfigSummary& summary);
Json ToJson(const v1::ConfigDiff& diff);
Json ToJson(const v1::Rollout& rollout);
Json ToJson(const v1::ConfigClientInfo& client);

template <typename Messages>
Json ConfigListToJson(const Messages& messages) {
  Json list = Json::array();
  for (const auto& message : messages) list.push_back(ToJson(message));
  return list;
}

// The item's value for a table, or a mask if the value is withheld.
std::string ValueCell(const v1::ConfigItem& item);
// "2 running, 1 rejecting". Empty if there is no client.
std::string CountsText(const v1::ConfigClientCounts& clients);
// "web-1 and 2 more: the port is in use". Names the clients' namespace unless it is `name_space`.
std::string RejectionText(const std::string& name_space, const v1::ConfigRejection& rejection);

// A table, a row each. Where items come from is shown when one comes from a parent.
void PrintItems(std::ostream& out, const std::vector<v1::ConfigItem>& items);
// All that is known of one, a line each.
void PrintRelease(std::ostream& out, const v1::ConfigRelease& release);
void PrintRollout(std::ostream& out, const v1::Rollout& rollout);
// One line for each client that needs a restart.
void PrintRestarts(std::ostream& out, const std::string& name_space,
                   const v1::ListConfigClientsResponse& list);

// How far a rollout is: "step 1 of 3: 5 of 9 applied, 1 rejected, 2 silent, 0 lost; next step in 7m".
std::string ProgressText(const v1::Rollout& rollout);

// "turned down by bob: REASON". The draft must have a rejection.
std::string RejectionText(const v1::ConfigDraft& draft);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_CONFIG_TEXT_H_
