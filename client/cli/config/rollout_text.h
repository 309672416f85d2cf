// How the command line shows a rollout's clock, and its guards on lost clients and unhealthy instances.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_TEXT_H_
#define CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_TEXT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "client/terminal/session.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// "45s", "7m", "1h30m". From two minutes on, the time is rounded up to whole minutes.
std::string RoughTimeText(uint32_t seconds);
// "next step in 7m", or why the rollout waits. Without a clock, only the guard's concern.
std::string ClockText(const v1::Rollout& rollout);
// Begins with "; ", unless the rollout has no clients that only fetch.
std::string FetchersText(const v1::Rollout& rollout);
// The ids of the first canaries, or "".
std::string CanariesText(const v1::Rollout& rollout);
// One line for each metric, such as "errors is 0.01, at most 0.05; 0 before".
std::vector<std::string> MetricLines(const v1::Rollout& rollout);
// The services that the guard watches, or "".
std::string ServicesText(const v1::Rollout& rollout);
// The same as a sentence with a line end, or "".
std::string LineOnService(const v1::Rollout& rollout);
// What to do next. Empty unless the guard has aborted the rollout, or it awaits a restart.
std::string AdviceOnRollout(const v1::Rollout& rollout);
// Such as "at most 10 % lost".
std::vector<std::string> LimitsOnFaults(const v1::RolloutGuard& guard);
// Adds the clock, the faults and their limits to the object of a rollout.
void AddClockAndFaults(const v1::Rollout& rollout, Json* json);
// Makes the rollout's reason or concern printable, and names the child namespace that it is about.
std::string WithChild(const v1::Rollout& rollout, const std::string& text);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_ROLLOUT_TEXT_H_
