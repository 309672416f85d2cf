// Tells the cluster at least three times in each TTL that this host is alive. The answers also show whether
// the members see the host under its own address.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_HOST_HEARTBEAT_H_
#define CAIRN_CLIENT_AGENT_CONSUL_HOST_HEARTBEAT_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/agent/consul/member_choice.h"
#include "client/agent/shared/settings.h"

namespace cairn::agent {

class HostHeartbeat {
 public:
  struct Hooks {
    std::function<void(const std::string&)> on_node;  // as in ConsulListener::Start()
    std::function<std::string()> summary;             // the host's list, for the body
    std::function<void(bool differs)> on_confirmed;   // true if the cluster differs from that list
  };

  // All references are borrowed.
  HostHeartbeat(boost::asio::io_context& io, const ConsulConfig& config, MemberChoice& members,
                const FreshLogins& logins, Logger& log, Hooks hooks);

  // Never ends.
  Async<void> Run();
  void BeatNow();

  // Waits for a member's first answer. The error says why no request may be forwarded.
  Async<absl::Status> AwaitNode();
  // The header that binds new sessions and services to the host. It is empty while the members refuse the
  // heartbeat, because what it binds would end after one TTL.
  const std::string& header() const { return header_; }

  // A call with the agent's own login.
  ServerCall OwnCall(const char* method, std::string target) const;

  // These two tell what the last answers have shown. Both are false before the first one.
  bool takes_lists() const { return takes_lists_ && !header_.empty(); }
  bool lacks_fences() const { return lacks_fences_; }
  bool is_hidden() const { return is_hidden_; }
  const std::string& datacenter() const { return datacenter_; }  // empty until a member has named it
  const std::string& node() const { return node_; }
  std::optional<SteadyClock::time_point> confirmed_at() const { return confirmed_at_; }
  // Empty if all is well.
  std::string problem() const { return node_status_.ok() ? problem_ : std::string(node_status_.message()); }

 private:
  // Returns false if the next attempt must come soon.
  Async<bool> Beat();
  void CheckNode(const std::string& node, const boost::asio::ip::address& local);
  void TellNode();
  void SetProblem(std::string problem);

  boost::asio::io_context& io_;
  const ConsulConfig& config_;
  MemberChoice& members_;
  const FreshLogins& logins_;
  Logger& log_;
  const Hooks hooks_;
  std::optional<std::string> told_node_;
  const std::string binding_header_;
  std::string header_ = binding_header_;
  std::optional<boost::asio::ip::address> address_;  // from the file, or else from the route to the members
  std::string node_, datacenter_, problem_, file_problem_;
  absl::Status node_status_;
  std::optional<SteadyClock::time_point> confirmed_at_;
  bool has_had_answer_ = false, is_hidden_ = false, is_due_ = false;
  bool takes_lists_ = false, lacks_fences_ = false;
  Wakeup due_, attempted_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_HOST_HEARTBEAT_H_
