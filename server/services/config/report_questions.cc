#include "server/services/config/report_questions.h"

#include "proto/internal/peer.pb.h"

namespace cairn::server {

std::string QuestionOf(const ClientReport& report) {
  if (!report.user.has_value()) return report.request.SerializeAsString();
  internal::UserReport question;
  question.set_user(*report.user);
  question.set_report(report.request.SerializeAsString());
  return question.SerializeAsString();
}

std::optional<ClientReport> ReportInQuestion(std::string_view question, bool has_user) {
  ClientReport report;
  internal::UserReport wrapped;
  if (has_user) {
    if (!wrapped.ParseFromArray(question.data(), static_cast<int>(question.size()))) return std::nullopt;
    report.user = wrapped.user();
    question = wrapped.report();
  }
  if (!report.request.ParseFromArray(question.data(), static_cast<int>(question.size()))) return std::nullopt;
  return report;
}

}  // namespace cairn::server
