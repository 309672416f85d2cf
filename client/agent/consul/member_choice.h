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
#include "client/agent/shared/wakeup.h"
#include "common/http/server_links.h"
#include "common/log.h"

namespace cairn::agent {

// Another member may do better.
bool BlamesItsMember(const HttpAnswer& answer);

class MemberChoice {
 public:
  // All references are borrowed. `changed` is called when another member is chosen, or one answers again.
  MemberChoice(boost::asio::io_context& io, std::vector<server::CheckUrl> members, const FreshLogins& logins,
               Logger& log, std::function<void()> changed);

  // Never ends.
  Async<void> Run();
  // Call it before the loop is destroyed.
  void Close() { names_.Close(); }

  // Waits while the choice is in doubt, for six seconds at most. UNAVAILABLE: no member answers.
  Async<absl::Status> AwaitMember();
  // Sends the call to the chosen member. A move cancels it, unless it is a write that may still get its
  // answer.
  Async<void> Send(ServerCall& call);

  // A call has got no answer, so the member is probed at once.
  void Suspect();
  // Calls Suspect() or Leave() if the outcome of a call at this `position` asks for it.
  void NoteOutcome(const ServerCall& call, size_t position);
  // The member answers, but cannot do its work. Another one with a leader is preferred. If this one
  // `is_stopping`, any other will do.
  void Leave(bool is_stopping = false);
  // Call it after Leave(). It does not wait if the last search has found no better member.
  Async<void> AwaitSearch();

  void SetSource(std::optional<boost::asio::ip::address> source) { links_.SetSource(std::move(source)); }
  const std::vector<server::CheckUrl>& all() const { return links_.servers(); }
  size_t position() const { return links_.in_use(); }
  std::string member() const { return all()[position()].ToString(); }
  const absl::Status& reachable() const { return reachable_; }

 private:
  enum class Seen : uint8_t {
    kSilent,
    kWithoutLeader,
    kWithLeader
  };  // One that is behind counts as without.
  struct Search;

  Async<Seen> Probe(size_t member, absl::Duration limit);
  Async<void> ProbeFor(std::shared_ptr<Search> search, size_t member);
  Async<void> LookForAnother(Seen of_current, bool takes_any);
  void MoveTo(size_t member, bool was_silent);
  void SetReachable(absl::Status status);

  boost::asio::io_context& io_;
  const FreshLogins& logins_;
  Logger& log_;
  const std::function<void()> changed_;
  server::NameLookups names_;
  ServerLinks links_;
  absl::Status reachable_;
  std::vector<std::string> problems_;  // of each member's last probe
  bool is_in_doubt_ = true, wants_to_leave_ = false, is_member_stopping_ = false, has_no_choice_ = false;
  Wakeup probe_due_, decided_;
  std::set<ServerCall*> calls_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_MEMBER_CHOICE_H_
