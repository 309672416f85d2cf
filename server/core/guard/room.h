// The quota, the disk or the memory of a member, as the rule on history sees it.
#ifndef CAIRN_SERVER_CORE_GUARD_ROOM_H_
#define CAIRN_SERVER_CORE_GUARD_ROOM_H_

#include <cstdint>

namespace cairn::server {

struct Room {  // in bytes
  const char* name;
  uint64_t history = 0;  // what a full compaction would free
  uint64_t free = 0;     // until the alarm
  // A compaction should begin now, so that it ends before the room does.
  bool is_short = false;
  bool is_full = false;  // It is a cause of the member's alarm.
  uint64_t missing = 0;  // until that alarm ends
};

inline uint64_t BytesAbove(uint64_t bytes, uint64_t mark) { return bytes > mark ? bytes - mark : 0; }

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_ROOM_H_
