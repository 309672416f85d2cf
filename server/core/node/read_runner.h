// Runs reads of the store in slices, so that long ones do not hold the core loop, however many there are.
//
// A small read, of a few single keys, runs at once. Any other read gets a first slice, and is long if it
// needs more. Callers take turns for further slices. Only a few long reads of one caller are active, because
// each holds its growing answer. The others are parked in the order of their arrival. A long read is stalled
// while its client has too much to read, and the caller's other clients then overtake it.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_READ_RUNNER_H_
#define CAIRN_SERVER_CORE_NODE_READ_RUNNER_H_

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/lifetime.h"
#include "proto/etcd/rpc.pb.h"
#include "server/access/turns.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

class ReadRunner {
 public:
  // A slice of a read takes about so long at most.
  static constexpr absl::Duration kSlice = absl::Milliseconds(2);
  // The first one, when others wait for their turn: many may come at once.
  static constexpr absl::Duration kShortSlice = absl::Microseconds(200);
  // Of answers that are being put together, in all. Beyond it those are refused that have more than their
  // share of it: kTooManyRequests.
  static constexpr size_t kMaxAnswerBytes = size_t{1} << 30;
  static constexpr size_t kActiveLongReads = 8;  // of one caller
  // A stalled read fails after so long if its revision has been compacted, because it keeps that history.
  static constexpr absl::Duration kLongestStall = absl::Seconds(5);

  // `on_damage` is called, in a later turn, when a read has found what the store holds damaged, unless the
  // store has been let go by then.
  ReadRunner(Loop& loop, storage::Store& store, std::function<void()> on_damage)
      : loop_(loop), store_(&store), on_damage_(std::move(on_damage)) {}

  void Range(const Caller& caller, etcdserverpb::RangeRequest&& request, Kernel::Done done);
  void RangeChunk(const Caller& caller, etcdserverpb::RangeRequest request, Kernel::Done done);
  void Txn(const Caller& caller, etcdserverpb::TxnRequest request, Kernel::Done done);
  void Scan(const Caller& caller, std::vector<storage::ScanScope> scopes, storage::Store::ScanVisitor visit,
            Kernel::Done done);
  void Run(const Caller& caller, std::unique_ptr<storage::ReadRun> run, Kernel::Done done);

  // The store is about to be replaced, in two steps: LetGo() leaves nothing that refers to it, Use() names
  // the new one and answers what was under way with kTimeoutWaitApplied, upon which a client asks again.
  void LetGo();
  void Use(storage::Store& store);

  // Answers what is still running with `error`.
  void FailAll(ClientError error);

  size_t running() const { return jobs_.size(); }
  const storage::OperationCounts& operations() const { return operations_; }

 private:
  struct Job {
    etcdserverpb::RangeRequest range;  // the run reads it as long as it lives
    etcdserverpb::TxnRequest txn;
    Kernel::Done done;
    std::unique_ptr<storage::ReadRun> run;  // null after GiveWayToCompaction()
    size_t answer_bytes = 0;                // when it was last left
    std::list<Job>::iterator self;
    bool is_small = false;
    bool is_long = false;                 // It counts among its caller's active long reads.
    Caller caller = Caller::Anonymous();  // A small read sets neither `caller` nor `holding`.
    Holding holding;
    storage::Revision pinned;  // the oldest revision that the run may read
    absl::Duration stalled_at = absl::InfiniteDuration();
  };
  struct LongReads {
    size_t active = 0;
    std::deque<Job*> parked;
    Turns<Job*, const void*> stalled;  // by Caller::link_id()
    uint64_t place = 0;                // Among callers with stalled reads, the lowest goes first.
  };

  Job* NewJob(Kernel::Done done);
  void BeginAtOnce(Job* job);
  void Begin(const Caller& caller, Job* job, storage::Revision pinned);
  // Parks a read that is not long yet, if its caller has many parked reads.
  bool ParksUntried(Job* job);
  void Resume(Job* job, absl::Duration slice);
  void OnWake(Job* job);
  // Returns false if the read has been parked instead.
  bool MakeLong(Job* job);
  void EndLongRead(const Usage* caller);
  // ResumeStalled() and ResumeParked() start waiting reads while the caller has room for more. Call
  // ResumeParked() last, because it may erase the caller's entry.
  void ResumeStalled(LongReads& reads);
  void ResumeParked(const Usage* caller);
  void Activate(LongReads& reads, Job* job);
  void LookAtStalledWithin(absl::Duration time);
  void LookAtStalled();
  // Ends the runs that hold up a compaction. Their clients get the error at their turn.
  void GiveWayToCompaction();
  void AwaitTurn(Job* job);
  void PostTurn();
  // A turn is one slice of a long read, or the first slices of several reads.
  void RunTurn();
  void DropTurns();
  // False: there is no room for what its answer has become. Counts it.
  bool HasRoom(Job* job);
  void Finish(Job* job, storage::Result result);

  Loop& loop_;
  storage::Store* store_;
  const std::function<void()> on_damage_;
  std::list<Job> jobs_;
  Turns<Job*, const Usage*> waiting_;
  std::map<const Usage*, LongReads> long_reads_;
  std::unique_ptr<Timer> stall_timer_;
  absl::Duration next_look_;  // while stall_timer_ is set
  absl::Duration next_giving_way_;
  uint64_t last_place_ = 0;  // the highest LongReads::place
  bool turn_is_posted_ = false;
  absl::Duration spent_;     // on slices since the last turn began
  size_t answer_bytes_ = 0;  // of all that were left
  std::list<Job> spare_;     // at most one: the common read is done in its first slice and allocates nothing
  storage::OperationCounts operations_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_READ_RUNNER_H_
