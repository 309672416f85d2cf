// Clients of the simulated cluster: each does one operation after the other against a member of its choice
// and writes down what it saw.
#ifndef CAIRN_TESTS_SIMULATION_CLIENT_H_
#define CAIRN_TESTS_SIMULATION_CLIENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/history.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"
#include "tests/unit/callers.h"

namespace cairn::sim {

// What clients may reach: the members that run and are not paused.
using MemberPicker = std::function<Member*()>;

class Client {
 public:
  // Gives an operation up (its outcome unknown) after so long.
  static constexpr absl::Duration kPatience = absl::Seconds(9);

  struct Workload {
    int keys = 12;  // few, so that operations meet
    absl::Duration pause = absl::Milliseconds(40);
    bool compact = true;
    // 0: keep-alives come at any time. Else: of longer leases, not before this part of the TTL is over, so
    // that remainders are written before them.
    double lazy_leases = 0;
    // Each lease is kept alive by a timer of its own, at some part of its TTL, until its owner forgets it.
    bool timed_renewals = false;
    std::string user;        // empty without a login
    uint64_t leases = 3;     // of one client, at most
    double clock_error = 0;  // by how much a clock may be wrong: a leader's TTL is shorter by so much
  };

  Client(int number, Scheduler& scheduler, uint64_t seed, History& history, MemberPicker pick,
         const Workload& workload);

  void Start() { Next(); }
  // Begins nothing new.
  void Finish() { finished_ = true; }
  // A call begun before `before` that its member, in the same life, has not answered yet; empty: none.
  std::string Unanswered(absl::Duration before) const;
  // Some leases of this client, beside everything else.
  void RenewSome(absl::Duration within);
  // A put of so many bytes beside everything else.
  void PutLarge(Member& member, size_t bytes);
  uint64_t operations() const { return operations_; }
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  struct Lease {
    int64_t id = 0;
    int64_t ttl_s = 0;
    absl::Duration renewed;
    double renew_at = 0;  // part of the TTL
    std::string Key(int number) const { return History::LeaseKeyPrefix(id) + std::to_string(number); }
  };
  static constexpr int kKeysOfLease = 2;

  void Next();
  void Step();
  void Put(Member& member);
  void Delete(Member& member);
  void CompareAndPut(Member& member);
  void ChangeMany(Member& member);
  void Range(Member& member);
  void ReadMany(Member& member);
  void NestedTxn(Member& member);
  void HashKv(Member& member);
  void Compact(Member& member);
  // `kept`: to be kept alive; the others are left to expire.
  void GrantLease(Member& member, bool kept);
  // Many at once, to expire together.
  void GrantManyLeases(Member& member);
  // In the background: puts a key of the lease, attached to it or not.
  void PutLeaseKey(const Lease& lease, int number, bool attach);
  void KeepAlive(Member& member);
  // `answered`: as of Ask().
  void AskToKeepAlive(Member& member, const Lease& lease,
                      std::function<void(const server::LeaseTime*)> answered);
  void RenewByTimer(const Lease& lease);
  void RenewUntilForgotten(const Lease& lease);
  bool Holds(int64_t lease) const;
  void Forget(int64_t lease);
  void AskTimeToLive(Member& member);
  void RevokeLease(Member& member);

  // Proposes and calls `answered` with the result, or with nullptr when this client has given up or the
  // member's process ended.
  void Propose(Member& member, internal::Command command,
               std::function<void(const storage::Result*)> answered);
  // One call at a member: whoever comes first, its answer or this client's patience, ends it.
  struct Call {
    Member* member;
    uint64_t life;
    absl::Duration began;
    bool answered = false;  // by the member
    bool over = false;
  };
  std::shared_ptr<Call> Begin(Member& member);
  void End(bool acknowledged);
  // Reads by `ask(member, done)` and checks the answers against the log of events.
  void Ask(Member& member, absl::AnyInvocable<void(Member&, server::Kernel::Done)> ask,
           std::function<void(const storage::Result*)> answered);
  absl::Duration Promised(absl::Duration began, int64_t ttl_s) const {
    return began + absl::Seconds(ttl_s) / (1 + workload_.clock_error);
  }
  // Keeps a range's answer for the verdict. `revision`: of the state that it shows.
  void KeepRead(const etcdserverpb::RangeRequest& request, const etcdserverpb::RangeResponse& response,
                int64_t revision, Read read);
  int64_t RecentRevision();

  std::string Key() { return "k" + std::to_string(dice_.Below(static_cast<uint64_t>(workload_.keys))); }
  std::string Value() { return "c" + std::to_string(number_) + "-" + std::to_string(++values_); }
  static Outcome OutcomeOf(const storage::Result* result);

  const int number_;
  Scheduler& scheduler_;
  Dice dice_;
  History& history_;
  MemberPicker pick_;
  const Workload workload_;
  // With a usage of its own, each client gets its own turns.
  const Caller caller_ = NewCaller(workload_.user);

  bool finished_ = false;
  std::vector<std::shared_ptr<Call>> calls_;  // not answered yet
  uint64_t operations_ = 0;
  uint64_t acknowledged_ = 0;
  uint64_t values_ = 0;
  int64_t next_lease_ = 1;
  std::vector<Lease> leases_;
  std::map<std::string, int64_t> known_mod_revision_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_CLIENT_H_
