// What the watches tell rollouts about their clients, and the hashes by which members name clients to each
// other.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_CLIENT_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_CLIENT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "server/access/caller.h"
#include "server/services/config/rollout_selection.h"

namespace cairn::server {

struct ConfigNamespace;

// Identifies a client of a namespace. Clients of different users differ, even if they have the same id.
// `user` is empty without a login.
std::string ConfigClientKey(std::string_view name_space, std::string_view client_id,
                            std::string_view user = {});
uint64_t ConfigClientHash(std::string_view client_key);
uint64_t ConfigRunHash(uint64_t client, std::string_view run_id);
uint64_t ConfigGroupHash(std::string_view name_space);
// Names a client in ConfigCanaries. It leaves out the user, as all selectors do.
uint64_t CanaryName(uint64_t group, std::string_view client_id);

struct ClientReport {
  // The caller's user, or "" without a login. nullopt if rights do not count, so that any client can be
  // meant.
  std::optional<std::string> user;
  v1::ReportConfigRequest request;
};

// One watch or one fetching address, as a rollout sees it. It borrows all texts.
struct RolloutClient {
  const std::string& name_space;  // that it follows
  const ConfigIdentity& identity;
  std::string_view instance_id, name = {}, key = {}, run_id = {};
  std::optional<std::string_view> user = {};  // as in ClientReport
  const Caller* caller = nullptr;             // null for an address that only fetches
  uint64_t client = 0, run = 0;
  absl::Duration opened_at = {};
  bool is_start = false;     // The run began with this watch. Otherwise its age is unknown.
  int64_t resumes_from = 0;  // the last revision that it had got before this watch, or 0
  bool only_fetches = false, is_selected = false, has_target = false;
  std::string_view version = {}, reason = {};  // of what it was sent last, and of its report on that
  v1::ConfigClientState state = v1::CONFIG_CLIENT_STATE_UNSPECIFIED;
  bool has_reported = false, needs_restart = false, is_unhealthy = false;
  bool is_silent = false;  // It does not answer a ping.
};

// `rollout` is always a namespace whose rollout runs and can reach the client.
class RolloutObserver {
 public:
  virtual ~RolloutObserver() = default;

  // The client is about to get the target. It still shows its earlier state.
  virtual void OnTarget(const ConfigNamespace& rollout, const RolloutClient& client) = 0;
  // A client with the target has reported.
  virtual void OnReport(const ConfigNamespace& rollout, const RolloutClient& client) = 0;
  virtual void OnLeave(const ConfigNamespace& rollout, const RolloutClient& client) = 0;
  // The program has said that it ends in order.
  virtual void OnClose(uint64_t run) = 0;
  // A run of the client watches at another member, and has applied `version` there unless that is empty.
  virtual void OnElsewhere(uint64_t client, uint64_t run, const std::string& version) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_CLIENT_H_
