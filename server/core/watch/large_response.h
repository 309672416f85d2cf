// The response to one group of watchers for a revision with a tail. It is built event by event, and takes
// only the memory of its own bytes.
//
// Thread safety: none; belongs to the watch hub.
#ifndef CAIRN_SERVER_CORE_WATCH_LARGE_RESPONSE_H_
#define CAIRN_SERVER_CORE_WATCH_LARGE_RESPONSE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/watch/response_part.h"

namespace cairn::server {

class LargeResponse {
 public:
  LargeResponse(storage::Revision revision, bool in_fragments, const ResponseLimits& limits)
      : revision_(revision), in_fragments_(in_fragments), piece_bytes_(limits.max_fragment_bytes) {}

  // Takes the needed memory from `*budget`. If that is too little, it drops the response, and gives its
  // memory back.
  void Add(std::string_view event, const std::string* prev_kv, int64_t* budget);
  // Follows the last Add().
  void Finish();

  storage::Revision revision() const { return revision_; }
  bool is_dropped() const { return is_dropped_; }
  const std::vector<ResponsePart>& parts() const { return parts_; }

 private:
  void ClosePiece();

  const storage::Revision revision_;
  const bool in_fragments_;
  const size_t piece_bytes_;
  std::string piece_;
  uint32_t events_of_piece_ = 0;
  std::vector<ResponsePart> parts_;
  int64_t taken_ = 0;  // of the budget
  bool is_dropped_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_LARGE_RESPONSE_H_
