// Derives events from the changes that this member applies, and adds them to its journal.
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it. Make it after both services, so that they hear of a change
// first.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_EVENT_RECORDER_H_
#define CAIRN_SERVER_SERVICES_EVENTS_EVENT_RECORDER_H_

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "server/core/kernel/system_listener.h"
#include "server/services/config/service/config_service.h"
#include "server/services/events/floods.h"
#include "server/services/history/departure_log.h"
#include "server/services/journal/journal_exchange.h"
#include "server/services/registry/registry_service.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

class EventRecorder final : private SystemListener {
 public:
  struct Dependencies {
    MemberKernel& kernel;
    RegistryService& registry;
    const ConfigService& config;
    Journal& journal;
    Logger& log;
    // Gets the events of instances that a flood keeps out of the journal.
    std::function<void(const v1::Event&, int64_t time_ms)> on_left_out;
  };

  explicit EventRecorder(const Dependencies& member);
  ~EventRecorder() override;
  EventRecorder(const EventRecorder&) = delete;
  EventRecorder& operator=(const EventRecorder&) = delete;

  JournalExchange& exchange() { return exchange_; }

 private:
  struct Derived {
    JournalPosition position;
    int64_t time_ms;
    v1::Event event;
  };

  void OnApplied(std::span<const storage::RevisionEvents> revisions) override;
  void OnStateLeaving() override;
  void OnStateReplaced() override {}
  void SetOutOfService(std::string_view /*reason*/) override {}

  void OnInstanceChanged(const CatalogService& service, const InstanceChanged& change,
                         storage::Revision revision, const storage::ChangeAuthor* author);
  // False if the journal has passed the position, or the event would get a wrong time.
  bool IsWanted(JournalPosition position, const storage::ChangeAuthor& author) const;
  // Returns false while a service still reads its catalog, and so owes events.
  bool Flush();
  void Record(Derived derived);
  void Tick();

  const Dependencies member_;
  std::vector<Derived> derived_;
  JournalPosition last_instance_change_;
  Floods floods_;
  DepartureLog departures_{member_.log};
  LogLimiter expiry_lines_;
  JournalExchange exchange_{member_.kernel, member_.registry.queries(), member_.journal,
                            [this] { return Flush(); }};
  int ticks_ = 0;
  std::unique_ptr<Timer> tick_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_EVENT_RECORDER_H_
