#include "server/api/runbooks/page_html.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/absl_view.h"

namespace cairn::server {
namespace {

// As code hosts name a heading's anchor.
std::string AnchorOfHeading(absl::string_view heading) {
  std::string anchor;
  for (const unsigned char c : heading) {
    if (c == ' ') anchor.push_back('-');
    if (absl::ascii_isalnum(c) || c == '-' || c == '_') anchor.push_back(absl::ascii_tolower(c));
  }
  return anchor;
}

}  // namespace

std::string PageAsHtml(std::string_view markdown) {
  std::string html =
      R"(<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">)"
      R"(<meta name="color-scheme" content="light dark"><title>cairn runbook</title><pre style="white-space:pre-wrap">)";
  bool is_code = false;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(markdown), '\n')) {
    if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(line), "```")) is_code = !is_code;
    const std::string text = absl::StrReplaceAll(line, {{"&", "&amp;"}, {"<", "&lt;"}});
    if (is_code || !absl::StartsWith(line, "#")) {
      absl::StrAppend(&html, text, "\n");
    } else {
      absl::StrAppend(&html, R"(<big><b id=")", AnchorOfHeading(line.substr(line.find(' ') + 1)), R"(">)",
                      text, "</b></big>\n");
    }
  }
  return html + "</pre></html>\n";
}

}  // namespace cairn::server
