#include "server/api/spring_config/verdicts.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/formats/json_reader.h"
#include "common/message_text.h"
#include "server/wire/http/http_error.h"

namespace cairn::server::spring {
namespace {

// A mistyped field is refused, because it could turn a rejection into an acceptance.
absl::Status CheckVerdict(const formats::Node& verdict) {
  using Kind = formats::Node::Kind;
  const std::map<std::string_view, Kind> fields = {
      {"id", Kind::kString},         {"runId", Kind::kString},
      {"versions", Kind::kMap},      {"accepted", Kind::kMap},
      {"rejected", Kind::kBoolean},  {"reason", Kind::kString},
      {"closing", Kind::kBoolean},   {"started", Kind::kMap},
      {"note", Kind::kString},       {"needsRestart", Kind::kBoolean},
      {"unhealthy", Kind::kBoolean}, {"reasonHasNoSecret", Kind::kBoolean}};
  if (!verdict.IsMap()) return absl::InvalidArgumentError("a verdict is a JSON object");
  for (const formats::Node& field : verdict.children) {
    if (const auto known = fields.find(field.key); known == fields.end() || known->second != field.kind)
      return absl::InvalidArgumentError(
          absl::StrCat("a verdict has no field ", QuotedInMessage(field.key), " of that type"));
  }
  return absl::OkStatus();
}

v1::ReportConfigRequest ReportOn(const std::string& name_space, const formats::Node& verdict) {
  const auto text = [](const formats::Node* map, std::string_view key) {
    const formats::Node* value = map == nullptr ? nullptr : map->Find(key);
    return value == nullptr ? std::string() : value->text;
  };
  v1::ReportConfigRequest report;
  report.set_namespace_(name_space);
  report.set_client_id(text(&verdict, "id"));
  report.set_run_id(text(&verdict, "runId"));
  report.set_closing(text(&verdict, "closing") == "true");
  report.set_version(text(verdict.Find("versions"), name_space));
  // Blame only the sources that have changed since the application last accepted its environment.
  report.set_rejected(text(&verdict, "rejected") == "true" &&
                      report.version() != text(verdict.Find("accepted"), name_space));
  // Likewise, only a source that has changed since the start can be the reason for a restart.
  if (text(&verdict, "needsRestart") == "true" &&
      report.version() != text(verdict.Find("started"), name_space))
    report.set_needs_restart(true);
  if (text(&verdict, "unhealthy") == "true") report.set_unhealthy(true);
  if (text(&verdict, "reasonHasNoSecret") == "true") report.set_reason_has_no_secret(true);
  if (report.needs_restart() || report.unhealthy()) report.set_reason(text(&verdict, "note"));
  if (report.rejected()) report.set_reason(text(&verdict, "reason"));
  return report;
}

// Answers when all sources have taken their reports.
struct VerdictCall {
  void Add(const absl::StatusOr<v1::ReportConfigResponse>& response) {
    status.Update(response.status());
    is_counted = is_counted && response.ok() && response->counted();
    if (--awaited > 0) return;
    if (!status.ok()) return reply(JsonError(status));
    reply({200, "application/json", absl::StrCat("{\"counted\":", is_counted ? "true" : "false", "}\n"), {}});
  }

  HttpReply reply;
  size_t awaited = 0;
  absl::Status status = {};
  bool is_counted = true;
};

}  // namespace

void ServeVerdict(Config& config, const ConfigRequest& request, const std::string& body, HttpReply reply) {
  const absl::StatusOr<formats::Node> verdict = formats::ReadJson(body, formats::Source::kItem);
  if (const absl::Status status = verdict.ok() ? CheckVerdict(*verdict) : verdict.status(); !status.ok())
    return reply(JsonError(status, "docs/reference/spring-config.md lists the fields"));
  const Caller caller = reply.caller();
  const std::vector<SourceName> sources = SourcesOf(request);
  const auto call = std::make_shared<VerdictCall>(VerdictCall{std::move(reply), sources.size()});
  for (const SourceName& source : sources)
    config.Report(caller, ReportOn(source.name_space, *verdict),
                  [call](const auto& response) { call->Add(response); });
}

}  // namespace cairn::server::spring
