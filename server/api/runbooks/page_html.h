// Shows a page of the manual in a browser: as its own text, with headings that a link can name.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_RUNBOOKS_PAGE_HTML_H_
#define CAIRN_SERVER_API_RUNBOOKS_PAGE_HTML_H_

#include <string>
#include <string_view>

namespace cairn::server {

std::string PageAsHtml(std::string_view markdown);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_RUNBOOKS_PAGE_HTML_H_
