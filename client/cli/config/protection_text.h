// Turns protections into text for people, and into JSON.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_PROTECTION_TEXT_H_
#define CAIRN_CLIENT_CLI_CONFIG_PROTECTION_TEXT_H_

#include <string>

#include "client/cli/config/config_text.h"

namespace cairn::client {

// "review, bake 5m, pipeline deploy".
std::string ProtectionText(const v1::ConfigProtection& protection);
// "by acme/prod: a release needs a second person and a bake of 5m".
std::string DemandsText(const v1::ConfigDemands& demands);
// The command that releases exactly this revision of the draft.
std::string ReleaseCommand(const v1::GetDraftResponse& found);

Json ToJson(const v1::ConfigProtection& protection);
Json ToJson(const v1::ConfigDemands& demands);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_PROTECTION_TEXT_H_
