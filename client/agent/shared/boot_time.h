// The agent's clock.

#ifndef CAIRN_CLIENT_AGENT_SHARED_BOOT_TIME_H_
#define CAIRN_CLIENT_AGENT_SHARED_BOOT_TIME_H_

#include <ctime>

#include "client/gossip/limits.h"

namespace cairn::agent {

// Unlike the steady clock, this one counts the time in which the machine sleeps.
inline gossip::Millis BootTime() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return gossip::Millis{time.tv_sec} * gossip::kSecond + time.tv_nsec / 1'000'000;
}

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SHARED_BOOT_TIME_H_
