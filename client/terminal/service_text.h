// Instances of services as the commands of `cairn service` read and show them.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_TERMINAL_SERVICE_TEXT_H_
#define CAIRN_CLIENT_TERMINAL_SERVICE_TEXT_H_

#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/terminal/json.h"
#include "client/terminal/json_printer.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::client {

// "passing"; of one that is not set, "".
std::string StateName(v1::InstanceState state);
// The states that a person may set: "starting", "passing", "warning", "critical".
std::vector<std::string> SettableStates();
// UNSPECIFIED for what is none of those.
v1::InstanceState ParseState(std::string_view name);

// "[NAME=]NUMBER[/PROTOCOL]"
absl::StatusOr<v1::Port> ParsePort(std::string_view text);
// "KIND[:PORT][/REST]": tcp, http, https (REST is the path), grpc (REST is the service). Its id is
// "KIND[:PORT]".
absl::StatusOr<v1::Check> ParseCheck(std::string_view text);
// "HOST", "HOST:PORT", "[IPV6]:PORT" or a bare IPv6 address: sets the address and, when it is named, the
// port.
absl::Status ParseAddress(std::string_view text, v1::Instance* instance);
// The id of an instance that is given none: the same each time, and another for each place.
std::string DefaultId(const v1::Instance& instance);
// "KEY=VALUE"
absl::StatusOr<std::pair<std::string, std::string>> ParsePair(std::string_view text);
// Whole seconds of up to 30 days, the registry's longest time: "30s", "2m", "7d".
absl::StatusOr<uint32_t> ParseSeconds(std::string_view text);

Json ToJson(const v1::RegistryHeader& header);
void WriteJson(JsonPrinter& json, const v1::Instance& instance);
void WriteJson(JsonPrinter& json, const v1::InstanceChange& change);
Json ToJson(const v1::Instance& instance);  // too slow for a list
Json ToJson(const v1::ServiceSummary& summary);
Json ToJson(const v1::Subscriber& subscriber);

// A table, a row each.
void PrintInstances(std::ostream& out, const std::vector<v1::Instance>& instances);
// The same for instances of several services.
void PrintInstancesOfServices(std::ostream& out, const std::vector<v1::Instance>& instances);
// All that is known of one, a line each.
void PrintInstance(std::ostream& out, const v1::Instance& instance);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_SERVICE_TEXT_H_
