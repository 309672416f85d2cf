#include "server/api/console/console_routes.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/compression.h"
#include "server/api/console/console_files.h"
#include "server/wire/http/accepts_gzip.h"

namespace cairn::server {
namespace {

// The icons are data URLs in the style sheet. Trusted Types make the browser refuse every assignment of HTML.
constexpr std::string_view kConsolePolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "
    "trusted-types 'none'; connect-src 'self'";
constexpr size_t kMaxConsoleFileBytes = size_t{4} << 20;

// Without a client secret, the page itself asks the issuer for tokens. A stored URL has no character that
// ends a source.
std::string PolicyFor(const storage::AuthTable& users) {
  std::string policy(kConsolePolicy);
  for (const auto& [name, issuer] : users.issuers()) {
    const std::string& url = issuer.keys().token_url();
    if (issuer.console() && issuer.client_secret().empty() && !url.empty())
      absl::StrAppend(&policy, " ", url.substr(0, url.find('?')));
  }
  return policy;
}

HttpResponse ConsoleResponse(const HttpRequest& request, const storage::AuthTable& users) {
  const auto files = ConsoleFiles();
  if (files.empty()) return HttpResponse::Text(404, "this cairnd was built with -DCAIRN_CONSOLE=OFF\n");
  const std::string name = request.below.empty() ? "index.html" : request.below;
  const auto file = std::ranges::find(files, name, &ConsoleFile::name);
  if (file == files.end()) return HttpResponse::Text(404, "the console has no such file\n");

  // The tag is weak because both encodings share it. With "no-cache", a browser notices an upgrade at once.
  const std::string tag = absl::StrCat("\"", std::string(file->digest), "\"");
  HttpResponse response;
  response.content_type = file->content_type;
  response.headers = {{"etag", "W/" + tag},
                      {"cache-control", "no-cache"},
                      {"vary", "accept-encoding"},
                      {"content-security-policy", PolicyFor(users)},
                      {"cross-origin-opener-policy", "same-origin"},
                      {"referrer-policy", "same-origin"}};
  const std::string* cached = request.Header("if-none-match");
  if (cached != nullptr && absl::StrContains(*cached, tag)) {
    response.status = 304;
  } else if (AcceptsGzip(request)) {
    response.headers.emplace_back("content-encoding", "gzip");
    response.body = file->gzipped;
  } else {
    const GunzipResult result = Gunzip(file->gzipped, kMaxConsoleFileBytes, &response.body);
    CAIRN_CHECK(result == GunzipResult::kOk) << "the build embeds valid gzip";
  }
  return response;
}

}  // namespace

void RegisterConsole(HttpRouter& router, const std::function<const storage::AuthTable&()>& users) {
  for (const char* path : {"/console", "/console/*"}) {
    router.Add("GET", path, Rule::kOpen, [users](const HttpRequest& request, HttpReply reply) {
      reply(ConsoleResponse(request, users()));
    });
  }
  router.Add("GET", "/", Rule::kOpen, [](const HttpRequest&, HttpReply reply) {
    HttpResponse response = HttpResponse::Text(302, "the console is at /console\n");
    response.headers.emplace_back("location", "/console");
    reply(std::move(response));
  });
}

}  // namespace cairn::server
