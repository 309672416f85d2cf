#include "common/names/check_request.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/names/limits.h"

namespace cairn::server {
namespace {

using cairn::v1::HttpHeader;

// RFC 9110, section 5.6.2.
bool IsHttpToken(const std::string& text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("!#$%&'*+-.^_`|~", c);
  });
}

bool HasHeaderName(const HttpHeader& header, std::initializer_list<const char*> names) {
  return std::any_of(names.begin(), names.end(),
                     [&header](const char* name) { return absl::EqualsIgnoreCase(header.name(), name); });
}

absl::Status CheckRequestHeader(const HttpHeader& header) {
  if (!IsHttpToken(header.name())) {
    return absl::InvalidArgumentError(absl::StrCat("header name \"", absl::Utf8SafeCEscape(header.name()),
                                                   "\" is not valid: use letters, digits and dashes"));
  }
  const auto is_control = [](unsigned char c) { return c != '\t' && absl::ascii_iscntrl(c); };
  if (std::none_of(header.value().begin(), header.value().end(), is_control)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the value of header ", header.name(), " has a line break or another control character: leave it out"));
}

absl::Status CheckRequestSize(const char* what, size_t size, size_t most) {
  if (size <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("a check takes at most ", most, " ", what, ", not ", size));
}

}  // namespace

absl::Status CheckRequestParts(const cairn::v1::HttpCheck& http) {
  size_t header_bytes = 0;
  for (const HttpHeader& header : http.headers())
    header_bytes += header.name().size() + header.value().size();
  absl::Status status = CheckRequestSize("headers", http.headers().size(), registry_limits::kCheckHeaders);
  status.Update(CheckRequestSize("bytes of headers", header_bytes, registry_limits::kCheckHeadersBytes));
  status.Update(CheckRequestSize("bytes of body", http.body().size(), registry_limits::kCheckBodyBytes));
  status.Update(
      CheckRequestSize("bytes of method", http.method().size(), registry_limits::kCheckMethodBytes));
  if (!status.ok()) return status;
  if (!http.method().empty() && !IsHttpToken(http.method())) {
    return absl::InvalidArgumentError(
        absl::StrCat("method \"", absl::Utf8SafeCEscape(http.method()),
                     "\" is not valid: use one word, such as GET, HEAD or POST"));
  }
  for (const HttpHeader& header : http.headers()) status.Update(CheckRequestHeader(header));
  return status;
}

HttpCheckRequest::HttpCheckRequest(const std::string& host, uint16_t port, const cairn::v1::HttpCheck& http,
                                   const std::string& tls_server_name)
    : http_(http), tls_server_name_(tls_server_name) {
  url_.tls = http.tls();
  url_.host = host;
  url_.port = port;
  url_.path = http.path();
  if (http_.method().empty()) http_.set_method("GET");
  if (tls_server_name_.empty()) tls_server_name_ = http.host().empty() ? host : http.host();
}

std::string HttpCheckRequest::VirtualHost() const {
  for (const HttpHeader& header : http_.headers()) {
    if (HasHeaderName(header, {"Host"}) && !header.value().empty()) return header.value();
  }
  if (!http_.host().empty() || name_in_url_.empty()) return http_.host();
  CheckUrl named = url_;
  named.host = name_in_url_;
  return named.HostHeader();
}

void HttpCheckRequest::StandInFor(const std::string& name) {
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '.' || c == ':'; };
  if (std::ranges::all_of(name, is_allowed)) name_in_url_ = name;
}

std::string HttpCheckRequest::Serialize(std::string_view user_agent) const {
  const std::string host = VirtualHost();
  std::string text = absl::StrCat(method(), " ", url_.path.empty() ? "/" : url_.path,
                                  " HTTP/1.1\r\nHost: ", host.empty() ? url_.HostHeader() : host, "\r\n");
  const auto lacks = [this](const char* name) {
    return std::none_of(http_.headers().begin(), http_.headers().end(),
                        [name](const HttpHeader& header) { return HasHeaderName(header, {name}); });
  };
  if (lacks("User-Agent")) absl::StrAppend(&text, "User-Agent: ", ToAbsl(user_agent), "\r\n");
  if (lacks("Accept")) text += "Accept: */*\r\n";
  for (const HttpHeader& header : http_.headers()) {
    // A check must not set the framing: with a wrong length, its body would be read as a second request.
    if (HasHeaderName(header, {"Host", "Content-Length", "Transfer-Encoding", "Connection", "Expect"}))
      continue;
    absl::StrAppend(&text, header.name(), ": ", header.value(), "\r\n");
  }
  if (!http_.body().empty() || method() == "POST" || method() == "PUT" || method() == "PATCH")
    absl::StrAppend(&text, "Content-Length: ", http_.body().size(), "\r\n");
  absl::StrAppend(&text, "Connection: close\r\n\r\n", http_.body());
  return text;
}

bool HttpCheckRequest::Follows(unsigned status, std::string_view location) const {
  const bool is_redirect = (status >= 301 && status <= 303) || status == 307 || status == 308;
  return is_redirect && !location.empty() && !http_.disable_redirects();
}

absl::Status HttpCheckRequest::Follow(unsigned status, std::string_view location) {
  if (redirects_ == registry_limits::kCheckRedirects)
    return absl::FailedPreconditionError(absl::StrCat("stopped after ", redirects_, " redirects"));
  absl::StatusOr<CheckUrl> next = ResolveCheckUrl(url_, location);
  // The message leaves the location out. It may hold a token, and everybody can read a check's result.
  if (!next.ok() || next->host.empty())
    return absl::FailedPreconditionError("the redirect does not lead to an http or https URL");
  // A server that redirects to its virtual host means itself, wherever DNS would send that name.
  const absl::StatusOr<CheckUrl> named = ParseCheckAuthority(VirtualHost(), url_.tls ? 443 : 80);
  if (named.ok() && absl::EqualsIgnoreCase(next->host, named->host)) {
    next->host = url_.host;
    if (next->tls == url_.tls && next->port == named->port) next->port = url_.port;
  }
  const bool same_host = absl::EqualsIgnoreCase(next->host, url_.host);
  const bool same_server = same_host && (next->tls == url_.tls ? next->port == url_.port : next->tls);
  if (!same_host) {
    tls_server_name_ = next->host;
    name_in_url_.clear();
  }
  if (!same_server) {
    http_.clear_host();
    http_.clear_headers();
    http_.clear_body();
  }
  if (status != 307 && status != 308) {
    if (method() != "HEAD") http_.set_method("GET");
    http_.clear_body();
  }
  url_ = *std::move(next);
  ++redirects_;
  return absl::OkStatus();
}

}  // namespace cairn::server
