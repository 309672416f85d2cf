// Rewrites the head of an HTTP answer into the strict form that Beast's parser needs. curl and Go's client
// accept more, and health pages rely on that: interim answers, lines that end without a carriage return, and
// a status without a reason.
//
// Thread safety: none.
#ifndef CAIRN_COMMON_HTTP_ANSWER_HEAD_H_
#define CAIRN_COMMON_HTTP_ANSWER_HEAD_H_

#include <optional>
#include <string>
#include <string_view>

namespace cairn {

class AnswerHead {
 public:
  // A check needs only the status, Location and a sound Content-Length. With `for_check`, the other headers
  // are dropped, so that a flaw in one of them cannot fail it.
  explicit AnswerHead(bool for_check) : for_check_(for_check) {}

  // Takes the next bytes. Once the final head is complete, returns it and the bytes that follow it. Text that
  // is no HTTP comes back unchanged, and the parser then refuses it.
  std::optional<std::string> Add(std::string_view bytes);

 private:
  void AddStatusLine(std::string_view line);
  void AddHeaderLine(std::string_view line);

  const bool for_check_;
  std::string line_;  // It has no end yet.
  std::string head_;  // empty until a status line is complete
  bool is_interim_ = false;
  bool keeps_header_ = true;  // A folded line goes with the header before it.
};

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_ANSWER_HEAD_H_
