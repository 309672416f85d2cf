// Reads the messages of other agents, and writes their ids.
//
// Thread safety: pure functions.

#ifndef CAIRN_CLIENT_GOSSIP_WIRE_H_
#define CAIRN_CLIENT_GOSSIP_WIRE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/internal/gossip.pb.h"

namespace cairn::gossip {

struct AgentAddress {
  std::string ip;
  uint16_t port = 0;
};

// Returns the only spelling that agents accept. Returns nullopt unless the address can name one machine.
std::optional<std::string> IdOf(const AgentAddress& address);
// Returns nullopt unless IdOf wrote `id`.
std::optional<AgentAddress> ParseId(std::string_view id);

// Returns nullopt unless every field is within its limits. The state machine relies on that.
std::optional<Message> ParseMessage(std::string_view bytes);

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_WIRE_H_
