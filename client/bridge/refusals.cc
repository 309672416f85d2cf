#include "client/bridge/refusals.h"

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"

namespace cairn::client::bridge {
namespace {

constexpr char kCausePayload[] = "cairn.bridge/cause";

Cause CauseOfStep(ClientConnection::Step step) {
  using Step = ClientConnection::Step;
  return step == Step::kTls                            ? Cause::kTls
         : step == Step::kWrite || step == Step::kRead ? Cause::kOther
                                                       : Cause::kUnreachable;
}

// The status is 401 or 403.
absl::Status JudgeDenial(Product product, const ServerCall& call, const std::string& text) {
  const bool is_login = call.answer.status == 401 || absl::StrContains(call.answer.body, "ACL not found");
  Cause cause = is_login ? Cause::kLogin : Cause::kRight;
  if (product == Product::kConsul && !is_login && !absl::StrContains(call.answer.body, "Permission denied"))
    cause = Cause::kOther;  // Its own settings and proxies refuse too, and the body says which.
  // The bridge reads before it writes, so its login has worked.
  if (product == Product::kEureka && call.method != "GET") cause = Cause::kEurekaCsrf;
  if (product == Product::kEureka && call.method == "GET" && !is_login) {
    return WithCause(absl::UnavailableError(
                         text + ". Eureka gives no list for some minutes after a start without instances"),
                     Cause::kEurekaStarts);
  }
  return WithCause(absl::PermissionDeniedError(text), cause);
}

}  // namespace

absl::Status WithCause(absl::Status status, Cause cause) {
  status.SetPayload(kCausePayload, absl::Cord(std::string(1, static_cast<char>(cause))));
  return status;
}

Cause CauseOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kCausePayload);
  return payload.has_value() ? static_cast<Cause>((*payload)[0]) : Cause::kOther;
}

absl::Status InContext(std::string_view context, const absl::Status& status) {
  absl::Status longer(status.code(), absl::StrCat(std::string(context), ": ", status.message()));
  status.ForEachPayload(
      [&longer](absl::string_view url, const absl::Cord& value) { longer.SetPayload(url, value); });
  return longer;
}

absl::Status JudgeCall(Product product, const ServerCall& call, const std::string& path) {
  const HttpAnswer& answer = call.answer;
  if (call.failed_at.has_value())
    return WithCause(absl::UnavailableError(call.problem), CauseOfStep(*call.failed_at));
  const bool is_read = call.method == "GET";
  const auto leader = answer.headers.find("x-consul-knownleader");
  // Consul also writes this header into a refusal for which it has asked no server.
  const bool may_be_old = answer.status < 400 || product == Product::kCairn;
  if (is_read && may_be_old &&
      (answer.headers.contains("x-cairn-stale-ms") ||
       (leader != answer.headers.end() && leader->second == "false")))
    return absl::UnavailableError("it has no leader, so its list may be old");
  if (answer.status / 100 == 2) return absl::OkStatus();
  constexpr size_t kShownBytes = 200;
  std::string shown(absl::StripAsciiWhitespace(answer.body.substr(0, kShownBytes)));
  if (shown.starts_with('<')) shown.clear();  // A page of HTML would only hide the status.
  const std::string text = absl::StrCat("HTTP ", answer.status, " for ", call.method, " ", path,
                                        shown.empty() ? "" : ": ", MessageText(shown));
  if (answer.status == 401 || answer.status == 403) return JudgeDenial(product, call, text);
  // Consul answers 503 if no other server could serve the request either.
  if (answer.status == 429 || (answer.status == 503 && absl::StrContains(answer.body, "rate limit")))
    return WithCause(absl::UnavailableError("it limits the rate of requests: " + text), Cause::kRateLimit);
  if (answer.status < 500 && answer.status != 408)
    return WithCause(absl::InvalidArgumentError(text), is_read ? Cause::kWrongAddress : Cause::kOther);
  // Consul answers 500 to a registration that it finds invalid, and also while it has no leader.
  const bool may_be_refusal = answer.status == 500 && !is_read && !absl::StrContains(answer.body, "leader");
  return may_be_refusal ? absl::InternalError(text) : absl::UnavailableError(text);
}

}  // namespace cairn::client::bridge
