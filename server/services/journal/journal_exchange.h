// Copies events between the members' journals, beside the log.
//
// A member tells the others which events of each member it has, and they fetch what they lack. So the events
// of a member outlast it. After a start or a snapshot, a member also fetches the events of the log that it
// has not derived itself.
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it.
#ifndef CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_EXCHANGE_H_
#define CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/services/journal/journal.h"

namespace cairn::server {

class JournalExchange {
 public:
  // `has_derived_all` is true if the journal has got the events of all applied changes.
  JournalExchange(Kernel& kernel, MemberQueries& queries, Journal& journal,
                  std::function<bool()> has_derived_all);
  ~JournalExchange();
  JournalExchange(const JournalExchange&) = delete;
  JournalExchange& operator=(const JournalExchange&) = delete;

  // Call it after Journal::BeginGap().
  void TickSoon();
  // Runs a forward query, at another member if this one's journal has a hole there. If most voters have
  // a hole, it joins their pages. `done` gets nothing if no member can serve the page now.
  using OnPage = absl::AnyInvocable<void(std::optional<JournalPage>)>;
  void ReadWithoutHole(const JournalQuery& query, OnPage done);

 private:
  // The filling of a gap asks one member after the other.
  struct Round {
    uint64_t gaps = 0;  // Journal::gaps() at its start
    std::vector<raft::NodeId> members = {};
    std::vector<raft::NodeId> with_holes = {};  // They are asked again at the end.
    bool has_whole_copy = false;                // A member has answered to its last event.
  };
  struct Reading {
    JournalQuery query;
    size_t unanswered;
    std::map<raft::NodeId, JournalPage> with_holes;
    OnPage done;  // null once it is called
  };
  enum class Holes : uint8_t { kRefuse, kAccept };

  void Tick();
  std::vector<raft::NodeId> OtherMembers() const;
  void Announce();
  void OnAnnounced(std::string_view question);
  void FetchAnnounced(raft::NodeId member);
  void AskNextInRound();
  // Copies events from the member, in its order, until it has no more or fails.
  void Fetch(raft::NodeId member, Holes holes, std::function<void(bool has_all)> done);
  void OnPartOfReading(Reading& reading, raft::NodeId member,
                       std::optional<internal::JournalPart> part) const;
  void EndReading(Reading& reading) const;
  void EndRound();
  // `done` gets nothing if the member does not answer, or if its disk hangs.
  void AskForPart(raft::NodeId member, const std::string& question,
                  std::function<void(std::optional<internal::JournalPart>)> done, absl::Duration waited = {});
  void AfterPause(std::function<void()> next);
  std::string Question() const;
  std::string Answer(std::string_view question);

  Kernel& kernel_;
  MemberQueries& queries_;
  Journal& journal_;
  const std::function<bool()> has_derived_all_;
  std::optional<Round> round_;
  std::optional<absl::Duration> failing_since_;  // No round has got a whole copy since then.
  std::map<raft::NodeId, bool> fetching_;        // true: the member has announced more meanwhile
  std::map<uint64_t, std::unique_ptr<Timer>> pauses_;
  uint64_t last_pause_ = 0;
  // A handler must answer at once, so a part from the disk waits here for its question to come again.
  std::map<std::string, std::optional<internal::JournalPart>, std::less<>> parts_;
  std::unique_ptr<Timer> tick_;
  std::unique_ptr<Timer> announcement_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_EXCHANGE_H_
