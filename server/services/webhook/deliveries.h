// Delivers the journal's events to each receiver, in order and at least once.
//
// Only the leader posts. It tells the other members how far each receiver has got, and each of them stores
// that beside its journal. A new leader goes on from the furthest point that any member knows, and so repeats
// only the last few events.
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it.
// Survives a crash: the progress of a few seconds ago.
#ifndef CAIRN_SERVER_SERVICES_WEBHOOK_DELIVERIES_H_
#define CAIRN_SERVER_SERVICES_WEBHOOK_DELIVERIES_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/lifetime.h"
#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/services/journal/journal.h"
#include "server/services/journal/journal_exchange.h"
#include "server/services/webhook/poster.h"

namespace cairn::server {

class Deliveries {
 public:
  struct Dependencies {
    Kernel& kernel;
    MemberQueries& queries;
    Journal& journal;
    JournalExchange& exchange;
    Logger& log;
    std::string member_name;
    std::string receivers_file;  // It is read again every few seconds.
  };

  explicit Deliveries(Dependencies member);
  ~Deliveries();
  Deliveries(const Deliveries&) = delete;
  Deliveries& operator=(const Deliveries&) = delete;

  void TryReceiver(const Caller& caller, v1::TryReceiverRequest request,
                   absl::AnyInvocable<void(absl::StatusOr<v1::TryReceiverResponse>)> done);
  void AddMetrics(MetricFamilies* out) const;
  void AddFindings(v1::DiagnoseResponse* out) const;
  void Stop();

 private:
  struct Feed {
    std::shared_ptr<const Receiver> receiver;
    int64_t since_ms = 0;
    JournalMarks delivered;  // as a leader has said
    // A follower has found nothing to deliver up to here. Its journal or its filter may differ, so it keeps
    // this to itself.
    JournalMarks passed;
    std::string problem;
    std::optional<int64_t> oldest_waiting_ms;
    std::optional<int64_t> differs_since_ms;  // The leader has other kinds or prefixes.
    bool is_busy = false;
    std::shared_ptr<std::atomic<bool>> is_cancelled;  // of the batch under way
    absl::Duration pause;                             // after the last failure
    absl::Duration due;
    uint64_t posts = 0;
    uint64_t failures = 0;
    Lifetime lifetime;
  };

  void Tick();
  void ReadFileAgain();
  void TakeReceivers(absl::StatusOr<std::vector<Receiver>> receivers);

  internal::ReceiverProgress Progress() const;
  void TakeProgress(std::string_view bytes);
  // Gives this member's progress to all others, and takes theirs.
  void Exchange(absl::AnyInvocable<void()> done);
  void Save();

  bool Leads() const;
  void Look(Feed& feed);
  void OnPage(Feed& feed, JournalPage page);
  void OnPosted(Feed& feed, const JournalPage& page, const Poster::Outcome& outcome);

  const Dependencies member_;
  // Two copies, so that one damaged file makes no receiver miss events, also if no other member knows.
  const std::array<std::string, 2> progress_files_;
  std::map<std::string, Feed> feeds_;
  absl::Status file_problem_;
  std::optional<raft::Term>
      informed_in_;  // the term in which this member has asked the others for their progress
  bool is_asking_ = false;
  bool is_saving_ = false;
  bool is_stopped_ = false;
  std::string saved_;
  uint64_t ticks_ = 0;
  std::map<uint64_t, absl::AnyInvocable<void(absl::StatusOr<v1::TryReceiverResponse>)>> trials_;
  uint64_t last_trial_ = 0;
  std::unique_ptr<Timer> tick_;
  std::unique_ptr<Timer> news_;
  Lifetime lifetime_;
  Poster poster_{member_.kernel.loop()};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_WEBHOOK_DELIVERIES_H_
