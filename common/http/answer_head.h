// Rewrites the head of an HTTP answer into the strict form that Beast's parser needs. curl and Go's client
// accept more, and health pages rely on that: interim answers, lines that end without a carriage return, and
// a status without a reason.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_HTTP_ANSWER_HEAD_H_
#define CAIRN_COMMON_HTTP_ANSWER_HEAD_H_

#include <optional>
#include <string>
#include <string_view>

namespace cairn {

// `received` is all that the server has sent so far. Returns the final head and what follows it, or nullopt
// if that head is not complete yet. Text that is no HTTP comes back unchanged, and the parser then refuses
// it. With `only_location`, the other headers are dropped, so that a flaw in one of them cannot fail a check.
std::optional<std::string> WithStrictHead(std::string_view received, bool only_location);

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_ANSWER_HEAD_H_
