#include "server/core/watch/large_response.h"

#include <utility>

#include "server/core/watch/watch_message.h"

namespace cairn::server {

void LargeResponse::Add(std::string_view event, const std::string* prev_kv, int64_t* budget) {
  // A watch of a few keys, such as that of a lock, never pays for a large one.
  constexpr int64_t kAlwaysFits = 64 << 10;
  // A stream queues no more than this, and its client would ask for the same fragments again and again.
  constexpr int64_t kMostInFragments = 64 << 20;
  const size_t bytes = EventFieldBytes(event, prev_kv);
  const auto cost = static_cast<int64_t>(in_fragments_ ? bytes : 2 * bytes);  // Finish() joins the pieces.
  if ((cost > *budget && taken_ > kAlwaysFits) || (in_fragments_ && taken_ > kMostInFragments)) {
    *budget += taken_;
    parts_.clear();
    std::string().swap(piece_);
    is_dropped_ = true;
    return;
  }
  *budget -= cost;
  taken_ += cost;
  if (!piece_.empty() && piece_.size() + bytes + WatchHead::kMaxBytes >= piece_bytes_) {
    ClosePiece();
    piece_.reserve(piece_bytes_);
  }
  AppendEventField(event, prev_kv, &piece_);
  ++events_of_piece_;
}

void LargeResponse::ClosePiece() {
  parts_.push_back({.first = revision_,
                    .bytes = std::make_shared<const std::string>(std::exchange(piece_, {})),
                    .events = std::exchange(events_of_piece_, 0),
                    .more_fragments = true});
}

void LargeResponse::Finish() {
  if (is_dropped_) return;
  ClosePiece();
  if (!in_fragments_ && parts_.size() > 1) {
    piece_.reserve(static_cast<size_t>(taken_ / 2));
    for (const ResponsePart& part : std::exchange(parts_, {})) {
      piece_ += *part.bytes;
      events_of_piece_ += part.events;
    }
    ClosePiece();
  }
  parts_.back().more_fragments = false;
}

}  // namespace cairn::server
