// The pages of the manual that the build has embedded (embed_pages.cmake).
#ifndef CAIRN_SERVER_API_RUNBOOKS_RUNBOOK_PAGES_H_
#define CAIRN_SERVER_API_RUNBOOKS_RUNBOOK_PAGES_H_

#include <string_view>
#include <vector>

namespace cairn::server {

struct RunbookPage {
  std::string_view path;  // such as "docs/operation/recovery.md"
  std::string_view markdown;
};

std::vector<RunbookPage> RunbookPages();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_RUNBOOKS_RUNBOOK_PAGES_H_
