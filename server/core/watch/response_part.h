// The bytes of events that several watchers share, and the limits on their size.
#ifndef CAIRN_SERVER_CORE_WATCH_RESPONSE_PART_H_
#define CAIRN_SERVER_CORE_WATCH_RESPONSE_PART_H_

#include <cstdint>
#include <memory>
#include <string>

#include "storage/ports/types.h"

namespace cairn::server {

// The events of one response, or of one fragment of it.
struct ResponsePart {
  storage::Revision first;  // of the events of the whole response
  std::shared_ptr<const std::string> bytes;
  uint32_t events = 0;
  bool more_fragments = false;  // the next part belongs to the same response
};

struct ResponseLimits {
  size_t max_response_bytes = 0;  // revisions share a response up to here; one revision alone may be larger
  size_t max_fragment_bytes = 0;  // larger responses are split where the group asked for fragments
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_RESPONSE_PART_H_
