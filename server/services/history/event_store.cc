#include "server/services/history/event_store.h"

#include <algorithm>
#include <utility>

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
      user_bytes_(static_cast<uint16_t>(event.user().size())) {
  texts_.reserve(event.id().size() + event.address().size() + event.user().size() + event.cause().size());
  texts_.append(event.id()).append(event.address()).append(event.user()).append(event.cause());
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
  if (place != service.events.end() && place->order() == stored.order()) {
    place->time_ms = std::min(place->time_ms, stored.time_ms);
  } else {
    service.bytes += stored.bytes();
    bytes_ += stored.bytes();
    service.events.insert(place, std::move(stored));
  }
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

internal::HistoryPart EventStore::Export(const internal::HistoryPlace& from, size_t most_bytes) const {
  internal::HistoryPart part;
  if (from.from_revision() == 0) part.set_dropped_until_ms(dropped_until_ms_);
  const ServiceName first{from.namespace_(), from.service()};
  size_t bytes = 0;
  for (auto entry = services_.lower_bound(first); entry != services_.end(); ++entry) {
    const auto& [name, service] = *entry;
    const auto begin_of = [&events = service.events](int64_t revision) {
      return std::ranges::lower_bound(events, revision, {}, &StoredEvent::revision);
    };
    auto event = begin_of(name == first ? from.revision() : from.from_revision());
    for (uint32_t left = name == first ? from.skipped() : 0; left > 0 && event != service.events.end();
         --left) {
      if (event->revision == from.revision()) ++event;
    }
    if (event == service.events.end()) continue;
    internal::HistoryPart::Service& sent = *part.add_services();
    sent.set_namespace_(name.name_space);
    sent.set_service(name.service);
    // A member that asks only for recent events has the older ones itself.
    if (from.from_revision() == 0) sent.set_forgotten_until_ms(service.forgotten_until_ms);
    for (; event != service.events.end() && bytes < most_bytes; ++event) {
      event->WriteTo(sent.add_events());
      bytes += event->bytes();
    }
    bytes += name.name_space.size() + name.service.size();
    if (event == service.events.end()) continue;
    internal::HistoryPlace& next = *part.mutable_next() = from;
    next.set_namespace_(name.name_space);
    next.set_service(name.service);
    next.set_revision(event->revision);
    next.set_skipped(static_cast<uint32_t>(event - begin_of(event->revision)));
    break;
  }
  return part;
}

void EventStore::Import(const internal::HistoryPart& part) {
  for (const internal::HistoryPart::Service& sent : part.services()) {
    const ServiceName name{sent.namespace_(), sent.service()};
    for (const v1::ServiceEvent& event : sent.events()) Add(name, event);
    if (const auto known = services_.find(name); known != services_.end())
      known->second.forgotten_until_ms =
          std::max(known->second.forgotten_until_ms, sent.forgotten_until_ms());
  }
  if (!part.has_next()) dropped_until_ms_ = std::max(dropped_until_ms_, part.dropped_until_ms());
}

}  // namespace cairn::server
