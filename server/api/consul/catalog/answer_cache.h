// Answers as they were rendered, for all who ask the same while nothing that it shows has changed: a change
// wakes all who wait for it, and each would have it rendered anew.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_ANSWER_CACHE_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_ANSWER_CACHE_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/wire/http/http_message.h"
#include "storage/ports/types.h"

namespace cairn::server {

class AnswerCache {
 public:
  static constexpr size_t kMaxEntries = 256;
  static constexpr size_t kMaxBytes = 32 << 20;

  // All that an answer depends on beside the catalog.
  struct Question {
    std::string path;
    std::string node;  // the caller's, where the answer is about that
    std::vector<std::pair<std::string, std::string>> query;
    uint64_t visible = 0;   // Visible::id() of a list
    uint64_t rebuilds = 0;  // Registry's
    auto operator<=>(const Question&) const = default;
  };

  // nullptr: there is none of that index. Valid until the next Put.
  const HttpResponse* Find(const Question& question, storage::Revision index) const;
  // In place of what was kept of an older index. One that is too large is not kept.
  void Put(Question question, storage::Revision index, const HttpResponse& answer);

 private:
  struct Entry {
    storage::Revision index;
    HttpResponse answer;
  };
  std::map<Question, Entry> entries_;
  size_t bytes_ = 0;  // of the bodies
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_ANSWER_CACHE_H_
