// The history of services on one member: what has happened to each instance, when and why.
//
//   the journal ─▶ EventStore ─▶ event_search.h ─▶ History, Inspect
//        ▲
//   the leader's waits
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_
#define CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "server/services/history/event_store.h"
#include "server/services/journal/journal.h"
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
    Journal& journal;
  };

  // With the allocator's own overhead, the history and the journal's buffers stay below 32 MiB.
  static constexpr size_t kMostBytes = 20 << 20;

  explicit ServiceHistory(Dependencies member);
  ~ServiceHistory();
  ServiceHistory(const ServiceHistory&) = delete;
  ServiceHistory& operator=(const ServiceHistory&) = delete;

  void History(const Caller& caller, v1::ServiceHistoryRequest request,
               Done<v1::ServiceHistoryResponse> done);
  void Inspect(const Caller& caller, v1::InspectInstanceRequest request,
               Done<v1::InspectInstanceResponse> done);

  size_t bytes() const { return store_.bytes(); }

 private:
  void OnRecorded(const JournalRecord& record, const v1::Event& event);
  void OnWait(const v1::Instance& instance, const std::optional<ExpiryVerdict>& verdict);
  void AddWait(const ServiceName& name, v1::ServiceEvent event);
  void Tick();
  // Calls `done` when the caller may read the service, if there is one, and the catalog is fresh enough.
  void Prepare(const Caller& caller, const ServiceName& name, const v1::ReadOptions& read,
               Done<v1::RegistryHeader> done);
  std::string AnswerTimers(std::string_view question);

  const Dependencies member_;
  EventStore store_{kMostBytes};
  int new_waits_ = 0;  // since the last tick
  // Waits beyond the limit of a tick, by service, kind and cause
  std::map<std::tuple<ServiceName, v1::ServiceEvent::Kind, const char*>, uint32_t> more_waits_;
  absl::Duration more_waits_due_;
  std::unique_ptr<Timer> tick_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_SERVICE_HISTORY_H_
