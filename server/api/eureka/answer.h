// Puts the answer to a read together from the view's pages.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_EUREKA_ANSWER_H_
#define CAIRN_SERVER_API_EUREKA_ANSWER_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/api/eureka/view.h"
#include "server/core/kernel/visible.h"
#include "server/wire/http/http_message.h"

namespace cairn::server::eureka {

enum class Subject : uint8_t { kApplications, kDelta, kVip, kSecureVip, kApplication, kInstance };

// An answer depends only on the question, the view and the caller's rights.
struct Question {
  auto operator<=>(const Question&) const = default;

  Subject subject = Subject::kApplications;
  std::string application = {};  // in upper case; empty: any
  std::string name = {};         // of the instance or the VIP
  Format format = Format::kXml;
};

// Lets a long answer take several iterations of the loop.
struct RenderBudget {
  size_t max_bytes;
  size_t bytes = 0;
  size_t instances = 0;
};

// Returns NOT_FOUND for an unknown application or instance, and RESOURCE_EXHAUSTED if the budget is used up.
// The view keeps the rendered pages, so a further call gets further.
absl::StatusOr<Document> ComposeAnswer(View& view, const Question& question, const Visible& visible,
                                       RenderBudget* budget);

// Java's clients parse any body as the object that they asked for, also that of an error.
HttpResponse EmptyResponse(int status);

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_ANSWER_H_
