#include "server/services/history/event_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

// A service with less than this has few events.
constexpr size_t kSizeStep = 16 << 10;
// The nodes of the map, the set and the deque.
constexpr size_t kServiceOverhead = 1 << 10;
constexpr size_t kAllocationOverhead = 32;

}  // namespace

StoredEvent::StoredEvent(const v1::ServiceEvent& event)
    : revision(event.revision()),
      time_ms(event.time_ms()),
      healthy(event.healthy()),
      instances(event.instances()),
      port(static_cast<uint16_t>(event.port())),
      kind(static_cast<uint8_t>(event.kind())),
      state(static_cast<uint8_t>(event.state())),
      previous_state(static_cast<uint8_t>(event.previous_state())),
      id_bytes_(static_cast<uint16_t>(event.id().size())),
      address_bytes_(static_cast<uint16_t>(event.address().size())),
      user_bytes_(static_cast<uint16_t>(event.user().size())),
      caller_bytes_(static_cast<uint8_t>(event.caller_address().size())),
      texts_(absl::StrCat(event.id(), event.address(), event.user(), event.caller_address(), event.cause())) {
}

void StoredEvent::WriteTo(v1::ServiceEvent* event) const {
  event->set_revision(revision);
  event->set_time_ms(time_ms);
  event->set_healthy(healthy);
  event->set_instances(instances);
  event->set_port(port);
  event->set_kind(static_cast<v1::ServiceEvent::Kind>(kind));
  event->set_state(static_cast<v1::InstanceState>(state));
  event->set_previous_state(static_cast<v1::InstanceState>(previous_state));
  event->set_id(std::string(id()));
  event->set_address(std::string(address()));
  event->set_user(texts_.substr(size_t{id_bytes_} + address_bytes_, user_bytes_));
  if (caller_bytes_ > 0)
    event->set_caller_address(texts_.substr(size_t{id_bytes_} + address_bytes_ + user_bytes_, caller_bytes_));
  event->set_cause(std::string(cause()));
}

size_t StoredEvent::bytes() const { return sizeof(StoredEvent) + texts_.size() + kAllocationOverhead; }

EventStore::Rank EventStore::RankOf(const Services::value_type& service) {
  const std::deque<StoredEvent>& events = service.second.events;
  return {-static_cast<int64_t>(service.second.bytes / kSizeStep),
          events.empty() ? 0 : events.back().time_ms / 60'000, &service.first};
}

void EventStore::Rerank(const Rank& before, const Services::value_type& service) {
  const Rank after = RankOf(service);
  if (after == before) return;
  ranks_.erase(before);
  ranks_.insert(after);
}

void EventStore::Add(const ServiceName& name, const v1::ServiceEvent& event) {
  const auto [entry, is_new] = services_.try_emplace(name);
  Service& service = entry->second;
  if (is_new) {
    service.forgotten_until_ms = dropped_until_ms_;
    service.bytes = kServiceOverhead + name.name_space.size() + name.service.size();
    bytes_ += service.bytes;
    ranks_.insert(RankOf(*entry));
  }
  const Rank rank = RankOf(*entry);
  StoredEvent stored(event);
  const auto place = service.events.empty() || service.events.back().order() < stored.order()
                         ? service.events.end()
                         : std::ranges::lower_bound(service.events, stored.order(), {}, &StoredEvent::order);
  service.bytes += stored.bytes();
  bytes_ += stored.bytes();
  service.events.insert(place, std::move(stored));
  Rerank(rank, *entry);
  MakeRoom();
}

void EventStore::MakeRoom() {
  while (bytes_ > most_bytes_) {
    const Rank rank = *ranks_.begin();
    const auto entry = services_.find(*std::get<const ServiceName*>(rank));
    Service& service = entry->second;
    if (service.bytes < kSizeStep) {
      dropped_until_ms_ = std::max(dropped_until_ms_, service.events.back().time_ms);
      bytes_ -= service.bytes;
      ranks_.erase(rank);
      services_.erase(entry);
      continue;
    }
    const StoredEvent& oldest = service.events.front();
    service.forgotten_until_ms = std::max(service.forgotten_until_ms, oldest.time_ms);
    service.bytes -= oldest.bytes();
    bytes_ -= oldest.bytes();
    service.events.pop_front();
    Rerank(rank, *entry);
  }
}

int64_t EventStore::CompleteSince(const Service* service) const {
  return std::max(began_ms_, service == nullptr ? dropped_until_ms_ : service->forgotten_until_ms);
}

}  // namespace cairn::server
