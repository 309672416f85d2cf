// The history of services on one member: what has happened to each instance, when and why.
//
//   applied changes ─▶ event_words.h ─┬─▶ EventStore ─▶ event_search.h ─▶ History, Inspect
//   the leader's waits ───────────────┘       ▲  ▼
//                                      other members (history_exchange.h)
//
// It lives in memory only, so that it adds nothing to the log or the state. It is lost if all members stop.
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_
#define CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "server/services/history/departure_log.h"
#include "server/services/history/history_exchange.h"
#include "server/services/listing/expiry_driver.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

class ServiceHistory {
 public:
  template <typename Response>
  using Done = Registry::Done<Response>;
  struct Dependencies {
    MemberKernel& kernel;
    RegistryService& registry;
    ExpiryDriver& expiries;
    Logger& log;
    std::function<int64_t()> wall_clock_ms;
  };

  // With the allocator's own overhead, the history stays below 32 MiB.
  static constexpr size_t kMostBytes = 24 << 20;

  explicit ServiceHistory(Dependencies member);
  ~ServiceHistory();
  ServiceHistory(const ServiceHistory&) = delete;
  ServiceHistory& operator=(const ServiceHistory&) = delete;

  void History(const Caller& caller, v1::ServiceHistoryRequest request,
               Done<v1::ServiceHistoryResponse> done);
  void Inspect(const Caller& caller, v1::InspectInstanceRequest request,
               Done<v1::InspectInstanceResponse> done);

  // Calls `done` when the member can stop without cutting off another one that fetches the history.
  void AwaitReaders(absl::AnyInvocable<void()> done) { exchange_.AwaitReaders(std::move(done)); }

  size_t bytes() const { return store_.bytes(); }

 private:
  void OnChange(const CatalogService& service, const InstanceChanged& change, storage::Revision revision,
                const storage::ChangeAuthor* author);
  void OnWait(const v1::Instance& instance, const std::optional<ExpiryVerdict>& verdict);
  void AddWait(const ServiceName& name, v1::ServiceEvent event);
  // False while the member applies what has happened before its start, because the times would be wrong.
  // `revision` is the last one whose changes have all been told.
  bool IsCurrent(int64_t revision);
  void Tick();

  // Calls `done` when the caller may read the service, if there is one, and the catalog is fresh enough.
  void Prepare(const Caller& caller, const ServiceName& name, const v1::ReadOptions& read,
               Done<v1::RegistryHeader> done);
  std::string AnswerTimers(std::string_view question);

  const Dependencies member_;
  EventStore store_{kMostBytes};
  HistoryExchange exchange_{member_.kernel, member_.registry.queries(), store_,
                            [this] { IsCurrent(member_.registry.catalog().revision().value()); }};
  DepartureLog departures_{member_.log};
  std::optional<uint64_t> current_since_rebuild_;  // Registry::rebuilds() when IsCurrent() turned true
  int64_t timely_until_ = 0;                       // Events up to this revision were applied without a lag.
  bool has_lagged_ = false;
  absl::Duration ticked_at_;

  internal::HistoryPart new_waits_;  // since the last tick
  // Waits beyond the limit of a tick, by service, kind and cause
  std::map<std::tuple<ServiceName, v1::ServiceEvent::Kind, const char*>, uint32_t> more_waits_;
  absl::Duration more_waits_due_;
  std::unique_ptr<Timer> tick_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_
