#include "server/services/history/event_search.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/services/history/event_words.h"
#include "server/services/listing/listed.h"
#include "server/services/registry/instance_search.h"

namespace cairn::server {
namespace {

constexpr uint32_t kEventsByDefault = 200;
constexpr uint32_t kMostEvents = 2'000;
constexpr int64_t kStretchesOfChart = 200;

void AddPoint(int64_t time_ms, uint32_t healthy, uint32_t instances, v1::ServiceHistoryResponse* response) {
  v1::ServiceHealthPoint& point = *response->add_points();
  point.set_time_ms(time_ms);
  point.set_healthy(healthy);
  point.set_instances(instances);
}

// Undoes the event. An instance that was held before counts as healthy here, because no event says so.
void AddPointBefore(const StoredEvent& event, int64_t time_ms, v1::ServiceHistoryResponse* response) {
  const auto count = [](uint8_t state) {
    return storage::IsHealthy(static_cast<v1::InstanceState>(state)) ? 1U : 0U;
  };
  const uint32_t healthy = event.healthy + count(event.previous_state);
  const uint32_t own = event.kind == v1::ServiceEvent::KIND_HELD ? 0 : count(event.state);
  AddPoint(time_ms, healthy - std::min(healthy, own),
           event.instances + (event.previous_state != 0 ? 1 : 0) - (event.state != 0 ? 1 : 0), response);
}

// The first point has the size before the first event. Each stretch then adds its lowest and its last point.
void AddPoints(const EventStore::Service* past, const CatalogService* now, int64_t from_ms, int64_t until_ms,
               v1::ServiceHistoryResponse* response) {
  static const std::deque<StoredEvent>& kNone = *new std::deque<StoredEvent>;
  const std::deque<StoredEvent>& events = past == nullptr ? kNone : past->events;
  auto event =
      std::ranges::find_if(events, [from_ms](const StoredEvent& each) { return each.time_ms >= from_ms; });
  if (event == events.end()) {
    return AddPoint(from_ms, now == nullptr ? 0 : HealthyOnMerit(*now),
                    now == nullptr ? 0 : static_cast<uint32_t>(now->instances.size()), response);
  }
  if (event == events.begin()) {
    AddPointBefore(*event, from_ms, response);
  } else {
    AddPoint(from_ms, std::prev(event)->healthy, std::prev(event)->instances, response);
  }
  const int64_t stretch_ms = (until_ms - from_ms) / kStretchesOfChart + 1;
  // A clock can go back, and the points must not.
  for (int64_t time_ms = from_ms; event != events.end() && event->time_ms <= until_ms;) {
    const int64_t end_ms = std::min(std::max(time_ms, event->time_ms) + stretch_ms, until_ms);
    const StoredEvent* lowest = &*event;
    const StoredEvent* last = lowest;
    for (; event != events.end() && event->time_ms <= end_ms; ++event) {
      last = &*event;
      if (last->healthy < lowest->healthy) lowest = last;
    }
    if (lowest != last)
      AddPoint(time_ms = std::max(time_ms, lowest->time_ms), lowest->healthy, lowest->instances, response);
    AddPoint(time_ms = std::max(time_ms, last->time_ms), last->healthy, last->instances, response);
  }
}

}  // namespace

absl::Status CheckHistorySearch(const v1::ServiceHistoryRequest& request) {
  absl::Status status = CheckNamespace(request.namespace_());
  if (status.ok() && !request.service().empty()) status = CheckServiceName(request.service());
  if (status.ok()) status = CheckText("id", request.id(), registry_limits::kIdBytes);
  if (status.ok()) status = CheckText("address", request.address(), registry_limits::kAddressBytes);
  if (status.ok()) status = CheckNumber("port", request.port(), 0, registry_limits::kMaxPort);
  if (status.ok()) status = CheckNumber("limit", request.limit(), 0, kMostEvents);
  if (status.ok() && (request.since_ms() < 0 || request.until_ms() < 0))
    return absl::InvalidArgumentError(
        "since_ms and until_ms are milliseconds since 1970, and cannot be negative");
  return status;
}

v1::ServiceHistoryResponse SearchEvents(const EventStore& store, const Catalog& catalog,
                                        const Visible& visible, const v1::ServiceHistoryRequest& request,
                                        int64_t now_ms) {
  const std::string only(request.all_namespaces() ? "" : NamespaceOrDefault(request.namespace_()));
  const bool names_one = !only.empty() && !request.service().empty();
  const int64_t until_ms = request.until_ms() == 0 ? INT64_MAX : request.until_ms();
  const AddressMatcher address(request.address());
  v1::ServiceHistoryResponse response;
  response.set_now_ms(now_ms);
  response.set_complete_since_ms(store.CompleteSince(nullptr));

  using Found = std::pair<const StoredEvent*, const ServiceName*>;
  std::vector<Found> found;
  const size_t wanted =
      size_t{request.offset()} + (request.limit() == 0 ? kEventsByDefault : request.limit());
  const EventStore::Service* named = nullptr;
  for (auto entry = store.services().lower_bound({only, names_one ? request.service() : ""});
       entry != store.services().end() && (only.empty() || entry->first.name_space == only); ++entry) {
    const auto& [name, service] = *entry;
    if (!request.service().empty() && name.service != request.service()) {
      if (names_one) break;
      continue;
    }
    if (!visible.Service(name.name_space, name.service)) continue;
    if (names_one) named = &service;
    response.set_complete_since_ms(
        std::max(names_one ? 0 : response.complete_since_ms(), store.CompleteSince(&service)));
    const size_t enough = found.size() + wanted + 1;
    for (auto event = service.events.rbegin(); event != service.events.rend() && found.size() < enough;
         ++event) {
      if (event->time_ms >= request.since_ms() && event->time_ms <= until_ms &&
          (request.id().empty() || event->id() == request.id()) &&
          (request.port() == 0 || event->port == request.port()) && address.Matches(event->address()))
        found.emplace_back(&*event, &name);
    }
  }

  const size_t count = std::min(wanted, found.size());
  std::partial_sort(found.begin(), found.begin() + static_cast<ptrdiff_t>(count), found.end(),
                    [](const Found& a, const Found& b) { return a.first->order() > b.first->order(); });
  response.set_more(found.size() > count);
  for (size_t at = count; at > request.offset(); --at) {
    const auto [stored, name] = found[at - 1];
    v1::ServiceEvent& event = *response.add_events();
    stored->WriteTo(&event);
    event.set_namespace_(name->name_space);
    event.set_service(name->service);
  }
  const int64_t from_ms = std::max(request.since_ms(), response.complete_since_ms());
  if (names_one && from_ms <= std::min(until_ms, now_ms))
    AddPoints(named, catalog.Find(only, request.service()), from_ms, std::min(until_ms, now_ms), &response);
  return response;
}

void AddPastTimes(const EventStore& store, const CatalogInstance& instance,
                  v1::InspectInstanceResponse* response) {
  const v1::Instance& shown = instance.shown;
  response->set_registered_ms(instance.registered_ms);
  response->set_first_registered_ms(instance.first_registered_ms);
  const auto entry = store.services().find(ServiceNameOf(shown));
  const EventStore::Service* service = entry == store.services().end() ? nullptr : &entry->second;
  if (service != nullptr) {
    auto own = service->events | std::views::reverse |
               std::views::filter([&shown](const StoredEvent& event) { return event.id() == shown.id(); });
    const auto change = std::ranges::find_if(
        own, [](const StoredEvent& event) { return event.state != event.previous_state; });
    if (change != own.end() && change->state == shown.state()) response->set_state_since_ms(change->time_ms);
    // The lease of the heartbeats is gone, so the last one was a TTL before the first event of this silence.
    auto event =
        shown.expired()
            ? std::ranges::find_if(own, [](const StoredEvent& each) { return TellsOfExpiry(each.cause()); })
            : own.end();
    for (; event != own.end() && event->revision >= shown.generation(); ++event) {
      if (response->last_heartbeat_ms() != 0 && (!event->is_wait() || event->cause() == kHeartbeatIsBack))
        break;
      response->set_last_heartbeat_ms(event->time_ms - int64_t{1000} * shown.ttl_s());
    }
  }
  if (response->state_since_ms() != 0) return;
  const bool is_unchanged = shown.mod_revision() == shown.create_revision() && instance.registered_ms != 0;
  response->set_state_since_ms(is_unchanged ? instance.registered_ms : store.CompleteSince(service));
  response->set_state_is_older(!is_unchanged);
}

}  // namespace cairn::server
