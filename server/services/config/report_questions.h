// The form in which members pass a client's report on to each other.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_REPORT_QUESTIONS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_REPORT_QUESTIONS_H_

#include <optional>
#include <string>
#include <string_view>

#include "server/services/config/rollout_client.h"

namespace cairn::server {

// A report with a user needs the kind kConfigReportOfUser or kConfigTakeBackOfUser.
std::string QuestionOf(const ClientReport& report);
// Returns nullopt if the question does not parse.
std::optional<ClientReport> ReportInQuestion(std::string_view question, bool has_user);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_REPORT_QUESTIONS_H_
