#include "common/instance/ports.h"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/names/limits.h"

namespace cairn::meaning {
namespace {

bool HasProtocolAmong(const v1::Port& port, std::initializer_list<const char*> protocols) {
  return std::ranges::any_of(
      protocols, [&port](const char* one) { return absl::EqualsIgnoreCase(port.protocol(), one); });
}

bool IsTlsPort(const v1::Port& port) {
  return port.name() == "https" || HasProtocolAmong(port, {"https", "grpcs", "wss", "tls"});
}

}  // namespace

uint32_t PortNamed(const v1::Instance& instance, const std::string& name) {
  const auto found = std::ranges::find(instance.ports(), name, &v1::Port::name);
  return found == instance.ports().end() ? 0 : found->number();
}

uint32_t PortInMetadata(const v1::Instance& instance, const std::string& key) {
  const auto found = instance.metadata().find(key);
  uint32_t number = 0;
  const bool is_number = found != instance.metadata().end() && absl::SimpleAtoi(found->second, &number);
  return is_number && number <= server::registry_limits::kMaxPort ? number : 0;
}

uint32_t OwnGrpcPortOf(const v1::Instance& instance) {
  for (const char* key : {kGrpcPortKey, "gRPC.port"}) {
    if (const uint32_t number = PortInMetadata(instance, key); number != 0) return number;
  }
  if (instance.ports_size() < 2 || HasProtocolAmong(instance.ports(0), {"grpc", "grpcs"})) return 0;
  const uint32_t named = PortNamed(instance, "grpc");
  return named == MainPortOf(instance) ? 0 : named;
}

std::string AddressWithPort(const std::string& address, uint32_t port) {
  if (port == 0) return address;
  return absl::StrContains(address, ':') ? absl::StrCat("[", address, "]:", port)
                                         : absl::StrCat(address, ":", port);
}

bool IsMarkedSecure(const v1::Instance& instance) {
  const auto found = instance.metadata().find(kSecureKey);
  if (found != instance.metadata().end()) return absl::EqualsIgnoreCase(found->second, "true");
  return std::ranges::find(instance.tags(), "secure=true") != instance.tags().end();
}

bool MainPortHasTls(const v1::Instance& instance) {
  if (instance.ports().empty()) return false;
  const v1::Port& main = instance.ports(0);
  // Unless Spring is told otherwise, it also enables Eureka's plain port, with the number of the TLS port.
  const auto has_tls_there = [&main](const v1::Port& port) {
    return port.number() == main.number() && IsTlsPort(port);
  };
  if (std::ranges::any_of(instance.ports(), has_tls_there)) return true;
  return !HasProtocolAmong(main, {"http"}) && IsMarkedSecure(instance);
}

}  // namespace cairn::meaning
