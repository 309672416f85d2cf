// Selects events by their kinds and the prefixes of their names, for a search or a receiver.
//
// Thread safety: a value type.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_EVENT_FILTER_H_
#define CAIRN_SERVER_SERVICES_EVENTS_EVENT_FILTER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/events.pb.h"

namespace cairn::server {

class EventFilter {
 public:
  // Each of `kinds` is a kind or a type. An empty list selects all. INVALID_ARGUMENT names the kinds that
  // exist.
  static absl::StatusOr<EventFilter> Of(std::vector<std::string> kinds, std::vector<std::string> prefixes);

  // As JournalQuery::lanes.
  uint32_t lanes() const { return lanes_; }
  // `event` comes from EventOfRecord().
  bool Matches(const v1::Event& event) const;

 private:
  std::vector<std::string> kinds_;
  std::vector<std::string> prefixes_;
  uint32_t lanes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_EVENT_FILTER_H_
