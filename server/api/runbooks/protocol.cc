// /runbooks, so that the link of an alert opens without a web site.
#include "server/api/shared/protocol.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/strip.h"
#include "server/api/runbooks/page_html.h"
#include "server/api/runbooks/runbook_pages.h"

namespace cairn::server {
namespace {

constexpr Setting kRunbookUrl{
    .name = "runbook-url",
    .group = "Events",
    .placeholder = "URL",
    .default_value = "",
    .description =
        "Where the alerts link to: a copy of cairn's source with its folder docs [the member's /runbooks]",
    .check = [](const std::string& url) {
      return url.empty() ? absl::OkStatus() : ParseCheckUrl(url).status();
    }};

void ServeRunbook(const HttpRequest& request, HttpReply reply) {
  const std::vector<RunbookPage> pages = RunbookPages();
  const auto page = std::ranges::find(pages, request.below, &RunbookPage::path);
  if (page == pages.end())
    return reply(HttpResponse::Text(404, "a member has only the pages that its alerts link to\n"));
  HttpResponse response = HttpResponse::Text(200, PageAsHtml(page->markdown));
  response.content_type = "text/html; charset=utf-8";
  reply(std::move(response));
}

class RunbooksApi final : public Api {
 public:
  explicit RunbooksApi(std::string url) : url_(std::move(url)) {}

  void AddMetrics(MetricFamilies* out) const override {
    out->Gauge("cairn_runbooks", "Always 1. The links of the shipped alerts begin with this URL.", 1,
               {{"url", url_}});
  }

 private:
  const std::string url_;
};

std::unique_ptr<Api> StartRunbooks(const ApiContext& context, Listeners& listeners) {
  listeners.cairn_http()[0]->Add("GET", "/runbooks/*", Rule::kOpen, ServeRunbook);
  const std::string& url = context.options.of_protocols.Text(kRunbookUrl);
  return std::make_unique<RunbooksApi>(
      url.empty() ? context.options.advertise_client_urls.front().ToString() + "/runbooks"
                  : std::string(absl::StripSuffix(url, "/")));
}

}  // namespace

extern const Protocol kRunbooksProtocol{.settings = {&kRunbookUrl, 1}, .start = StartRunbooks};

}  // namespace cairn::server
