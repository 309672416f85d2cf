// An index of the journal's recent events of instances, in a bounded amount of memory.
//
// When the memory is full, the service with the most events loses its oldest one. If all services have few,
// the one that has been quiet for longest is forgotten. So a flapping service pushes out only its own events.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_EVENT_STORE_H_
#define CAIRN_SERVER_SERVICES_HISTORY_EVENT_STORE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/container/btree_set.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

// A v1::ServiceEvent without its service, in a fraction of the memory.
class StoredEvent {
 public:
  explicit StoredEvent(const v1::ServiceEvent& event);
  void WriteTo(v1::ServiceEvent* event) const;

  std::string_view id() const { return std::string_view(texts_).substr(0, id_bytes_); }
  std::string_view address() const { return std::string_view(texts_).substr(id_bytes_, address_bytes_); }
  std::string_view cause() const {
    return std::string_view(texts_).substr(size_t{id_bytes_} + address_bytes_ + user_bytes_ + caller_bytes_);
  }
  bool is_wait() const {
    return kind == v1::ServiceEvent::KIND_WAITS || kind == v1::ServiceEvent::KIND_RELEASED;
  }
  // Equal on all members. The events of the leader follow the change whose revision they have.
  auto order() const {
    return std::tuple(revision, is_wait() || kind == v1::ServiceEvent::KIND_FLOOD ? time_ms : 0, id(), kind);
  }
  size_t bytes() const;

  int64_t revision;
  int64_t time_ms;
  uint32_t healthy;
  uint32_t instances;
  uint16_t port;
  uint8_t kind;
  uint8_t state;
  uint8_t previous_state;

 private:
  uint16_t id_bytes_;
  uint16_t address_bytes_;
  uint16_t user_bytes_;
  uint8_t caller_bytes_;
  std::string texts_;  // id, address, user, the caller's address and cause
};

class EventStore {
 public:
  struct Service {
    std::deque<StoredEvent> events;  // by order()
    int64_t forgotten_until_ms = 0;  // the time of the newest event that it has lost
    size_t bytes = 0;
  };
  using Services = std::map<ServiceName, Service>;

  explicit EventStore(size_t most_bytes) : most_bytes_(most_bytes) {}

  void Add(const ServiceName& name, const v1::ServiceEvent& event);
  // Events may be missing up to this time.
  void SetBeginning(int64_t ms) { began_ms_ = ms; }

  const Services& services() const { return services_; }
  size_t bytes() const { return bytes_; }
  // No event of the service is missing from this time on. `service` is null for one without events.
  int64_t CompleteSince(const Service* service) const;

 private:
  // The first service in this order is the one that gives way.
  using Rank = std::tuple<int64_t, int64_t, const ServiceName*>;
  static Rank RankOf(const Services::value_type& service);
  void Rerank(const Rank& before, const Services::value_type& service);
  void MakeRoom();

  const size_t most_bytes_;
  size_t bytes_ = 0;
  int64_t began_ms_ = 0;
  int64_t dropped_until_ms_ = 0;  // the last event of any service that was forgotten as a whole
  Services services_;
  absl::btree_set<Rank> ranks_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_EVENT_STORE_H_
