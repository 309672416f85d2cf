#include "server/services/history/departure_log.h"

#include <algorithm>
#include <string>

#include "common/instance/ports.h"
#include "server/services/history/event_words.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kDeparturePeriod = absl::Seconds(10);
constexpr size_t kDepartureLinesPerPeriod = 50;

bool IsDeparture(const v1::ServiceEvent& event) {
  return event.kind() == v1::ServiceEvent::KIND_REMOVED || event.kind() == v1::ServiceEvent::KIND_HELD ||
         TellsOfExpiry(event.cause()) ||
         (event.kind() == v1::ServiceEvent::KIND_CHANGED && event.state() == v1::INSTANCE_STATE_CRITICAL &&
          event.previous_state() != event.state());
}

}  // namespace

void DepartureLog::Write(const ServiceName& name, const v1::ServiceEvent& event, absl::Duration now) {
  if (!IsDeparture(event)) return;
  Tick(now);
  if (lines_ == kDepartureLinesPerPeriod) {
    ++omitted_[name];
    return;
  }
  if (lines_++ == 0) period_ends_ = now + kDeparturePeriod;
  const char* what = event.kind() == v1::ServiceEvent::KIND_REMOVED ? "an instance was removed"
                     : event.kind() == v1::ServiceEvent::KIND_HELD  ? "an instance has failed, and is held"
                     : event.state() == v1::INSTANCE_STATE_CRITICAL ? "an instance has turned critical"
                                                                    : "the TTL of an instance has run out";
  log_.Info(what, {{"namespace", name.name_space},
                   {"service", name.service},
                   {"id", event.id()},
                   {"address", meaning::AddressWithPort(event.address(), event.port())},
                   {"cause", event.cause()},
                   {"user", event.user()},
                   {"caller", event.caller_address()}});
}

void DepartureLog::Tick(absl::Duration now) {
  if (now < period_ends_) return;
  lines_ = 0;
  if (omitted_.empty()) return;
  size_t events = 0;
  for (const auto& [name, count] : omitted_) events += count;
  const auto& [worst, most] =
      *std::ranges::max_element(omitted_, {}, [](const auto& each) { return each.second; });
  log_.Warn("many more instances have failed or were removed: see `cairn service history`",
            {{"events", events},
             {"services", omitted_.size()},
             {"within", kDeparturePeriod},
             {"most_in", worst.name_space + "/" + worst.service},
             {"events_there", most}});
  omitted_.clear();
}

}  // namespace cairn::server
