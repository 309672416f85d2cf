// Chooses the member that gets Consul's requests, and keeps connections to it. It probes that member every
// two seconds, and moves on when the member falls silent, has no leader or is behind.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_MEMBER_CHOICE_H_
#define CAIRN_CLIENT_AGENT_CONSUL_MEMBER_CHOICE_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/agent/consul/logins.h"
#include "client/agent/consul/wakeup.h"
#include "common/http/client_connection.h"
#include "common/log.h"

namespace cairn::agent {

// One request to a member, and its outcome.
struct MemberCall {
  void Cancel() {
    is_cancelled = true;
    if (connection != nullptr) connection->Cancel();
  }

  std::string method, target;
  std::string headers = {};  // whole lines, without Host and Content-Length
  std::string body = {};
  absl::Duration time_limit = absl::Seconds(60);

  HttpAnswer answer = {};  // Its status is 0 after a failure.
  std::string problem = {};
  boost::asio::ip::address local_address = {};
  bool was_sent = false;  // at least in part
  bool is_cancelled = false;
  ClientConnection* connection = nullptr;  // while it runs
};

class MemberChoice {
 public:
  // All references are borrowed. `changed` is called when another member is chosen, or one answers again.
  MemberChoice(boost::asio::io_context& io, std::vector<server::CheckUrl> members, const FreshLogins& logins,
               Logger& log, std::function<void()> changed);
  ~MemberChoice();

  // Never ends.
  Async<void> Run();
  // Call it before the loop is destroyed.
  void Close() { names_.Close(); }

  // Waits while the choice is in doubt, for six seconds at most. UNAVAILABLE: no member answers.
  Async<absl::Status> AwaitMember();
  // Sends the call to the chosen member. A move cancels it, unless it is a write that may still get its
  // answer.
  Async<void> Send(MemberCall& call);

  // A call has got no answer, so the member is probed at once.
  void Suspect();
  // The member answers, but cannot do its work. Another one with a leader is preferred. If this one
  // `is_stopping`, any other will do.
  void Leave(bool is_stopping = false);
  // Call it after Leave(). It does not wait if the last search has found no better member.
  Async<void> AwaitSearch();

  void SetSource(std::optional<boost::asio::ip::address> source) { source_ = std::move(source); }
  const std::vector<server::CheckUrl>& all() const { return members_; }
  size_t position() const { return current_; }
  std::string member() const { return members_[current_].ToString(); }
  const absl::Status& reachable() const { return reachable_; }

 private:
  struct Link;
  enum class Seen : uint8_t {
    kSilent,
    kWithoutLeader,
    kWithLeader
  };  // One that is behind counts as without.
  struct Search;

  Async<void> SendTo(size_t member, MemberCall& call);
  std::unique_ptr<Link> TakeIdleLink();
  Async<Seen> Probe(size_t member, absl::Duration limit);
  Async<void> ProbeFor(std::shared_ptr<Search> search, size_t member);
  Async<void> LookForAnother(Seen of_current, bool takes_any);
  void MoveTo(size_t member, bool was_silent);
  void SetReachable(absl::Status status);

  boost::asio::io_context& io_;
  const std::vector<server::CheckUrl> members_;
  const FreshLogins& logins_;
  Logger& log_;
  const std::function<void()> changed_;
  server::NameLookups names_;
  std::optional<boost::asio::ip::address> source_;
  size_t current_;
  absl::Status reachable_;
  std::vector<std::string> problems_;  // of each member's last probe
  bool is_in_doubt_ = true, wants_to_leave_ = false, is_member_stopping_ = false, has_no_choice_ = false;
  Wakeup probe_due_, decided_;
  std::vector<std::unique_ptr<Link>> idle_;  // to the chosen member
  std::set<MemberCall*> calls_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_MEMBER_CHOICE_H_
