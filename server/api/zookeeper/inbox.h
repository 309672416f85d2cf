// The bytes that a client has sent, from its first unanswered frame on.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_INBOX_H_
#define CAIRN_SERVER_API_ZOOKEEPER_INBOX_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/zookeeper/jute.h"

namespace cairn::zookeeper {

// An idle connection keeps buffers up to this size.
inline constexpr size_t kIdleBufferBytes = 64 << 10;

class Inbox {
 public:
  // The view is valid until Append() or Shrink().
  std::string_view bytes() const { return std::string_view(buffer_).substr(consumed_); }
  bool HasFrame() const {
    std::string_view rest = bytes();
    return TakeFrame(&rest).has_value();
  }
  bool IsFull() const { return bytes().size() >= kEnoughBytes && HasFrame(); }

  void Append(std::string_view more) {
    if (consumed_ >= buffer_.size() / 2) buffer_.erase(0, std::exchange(consumed_, 0));
    buffer_.append(more);
  }
  // Removes the first frame, which must be complete, and returns it with its length.
  std::string_view Pop() {
    const std::string_view frame =
        bytes().substr(0, sizeof(int32_t) + static_cast<uint32_t>(JuteReader(bytes()).Int()));
    consumed_ += frame.size();
    return frame;
  }
  void Shrink() {
    if (!bytes().empty() || buffer_.capacity() <= kIdleBufferBytes) return;
    std::string().swap(buffer_);
    consumed_ = 0;
  }

 private:
  static constexpr size_t kEnoughBytes = 1 << 20;

  std::string buffer_;
  size_t consumed_ = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_INBOX_H_
