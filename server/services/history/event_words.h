// Turns a change of an instance into an event with its cause.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_EVENT_WORDS_H_
#define CAIRN_SERVER_SERVICES_HISTORY_EVENT_WORDS_H_

#include <optional>
#include <string_view>

#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

inline constexpr char kHeartbeatIsBack[] = "its heartbeats are back";
// True for the cause of an event in which the instance's own TTL has expired.
bool TellsOfExpiry(std::string_view cause);

// Fills the instance's id, address, port and both states.
v1::ServiceEvent EventAbout(const v1::Instance& instance, v1::ServiceEvent::Kind kind);

// Describes a change as an event, or returns nothing if the service's clients would not notice it. The
// caller adds the time, the revision and the counts.
std::optional<v1::ServiceEvent> EventOfChange(const InstanceChanged& change,
                                              const storage::ChangeAuthor& author);

// True for a drain, a maintenance and a state that somebody has set.
bool IsTakenOutByHand(const v1::Instance& instance);
// The same, or Eureka's client has registered it as out of service.
bool IsOutOnPurpose(const v1::Instance& instance);
// As cairn.v1.Event.is_failure.
bool IsFailure(const InstanceChanged& change, const storage::ChangeAuthor& author);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_EVENT_WORDS_H_
