#include "common/dns/service_records.h"

#include <xxhash.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/dns/dns_sd.h"
#include "common/instance/calls.h"
#include "common/instance/ports.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;
using cairn::v1::Port;

constexpr uint32_t kMax16 = std::numeric_limits<uint16_t>::max();

bool HasTag(const Instance& instance, const std::string& tag) {
  return std::any_of(instance.tags().begin(), instance.tags().end(),
                     [&](const std::string& one) { return absl::EqualsIgnoreCase(one, tag); });
}

// The port that the question means: "tcp" and none at all mean the first that is not UDP's. So does a tag of
// the instance where no port fits: Consul's clients name one in the protocol's place.
uint16_t PortFor(const Instance& instance, const std::string& protocol) {
  for (const Port& port : instance.ports()) {
    const bool udp = absl::EqualsIgnoreCase(port.protocol(), "udp");
    const bool fits = protocol.empty() || absl::EqualsIgnoreCase(protocol, "tcp")
                          ? !udp
                          : absl::EqualsIgnoreCase(port.protocol(), protocol) ||
                                absl::EqualsIgnoreCase(port.name(), protocol);
    if (fits) return static_cast<uint16_t>(port.number());
  }
  if (protocol.empty()) return 0;
  if (HasTag(instance, protocol)) return PortFor(instance, "");
  const bool means_main_port = absl::EqualsIgnoreCase(protocol, "https") &&
                               meaning::IsMarkedSecure(instance) && meaning::MainPortHasTls(instance);
  if (means_main_port) return static_cast<uint16_t>(meaning::MainPortOf(instance));
  return absl::EqualsIgnoreCase(protocol, "grpc") ? static_cast<uint16_t>(meaning::OwnGrpcPortOf(instance))
                                                  : uint16_t{0};
}

bool IsShown(const Instance& instance, const DnsSubject& subject) {
  const v1::InstanceState state = instance.state();
  return (state == v1::INSTANCE_STATE_PASSING || state == v1::INSTANCE_STATE_WARNING) &&
         (subject.tag.empty() || HasTag(instance, subject.tag)) &&
         (subject.zone.empty() || absl::EqualsIgnoreCase(instance.zone(), subject.zone)) &&
         (subject.instance.empty() || IsDnsSdLabelOf(subject.instance, instance.id()));
}

// A client of SRV records takes the best priority before it looks at weights. An instance of weight 0 must
// therefore not have a better priority than the instances that get calls.
void DemoteLastResorts(std::vector<DnsEndpoint>* endpoints) {
  const auto best = std::ranges::min_element(*endpoints, {}, &DnsEndpoint::rank);
  if (best == endpoints->end() || best->weight == 0) return;
  for (DnsEndpoint& endpoint : *endpoints) endpoint.priority = std::max(endpoint.priority, best->priority);
}

DnsService Find(const DnsSource& source, const std::string& name_space, const std::string& service,
                const DnsSubject& subject, DnsSdPart part) {
  DnsService found;
  source.Visit(name_space, service, [&](const Instance& instance) {
    found.exists = true;
    found.degraded = found.degraded || instance.held();
    if (!IsShown(instance, subject)) return true;
    DnsEndpoint endpoint;
    if (part == DnsSdPart::kLabel) endpoint.sd_data = DnsSdLabel(instance.id());
    if (part == DnsSdPart::kText) endpoint.sd_data = DnsSdText(instance);
    endpoint.port = PortFor(instance, subject.protocol);
    endpoint.priority = static_cast<uint16_t>(std::min(instance.priority(), kMax16));
    endpoint.weight = static_cast<uint16_t>(std::min(meaning::WeightOf(instance), kMax16));
    endpoint.id_hash = XXH3_64bits(instance.id().data(), instance.id().size());
    if (SetDnsAddress(instance.address(), &endpoint)) found.endpoints.push_back(std::move(endpoint));
    return true;
  });
  DemoteLastResorts(&found.endpoints);
  return found;
}

// `draw` gives 64 uniform bits for an endpoint.
template <typename Draw>
void OrderByWeight(std::vector<DnsEndpoint>* endpoints, const Draw& draw) {
  // The order of exponential variates with the weights as rates is the order of drawing without replacement
  // (Efraimidis and Spirakis, 2006).
  struct Place {
    uint16_t priority;
    bool last;
    double at;
    size_t index;
  };
  std::vector<Place> places;
  places.reserve(endpoints->size());
  for (size_t i = 0; i < endpoints->size(); ++i) {
    const DnsEndpoint& endpoint = (*endpoints)[i];
    const double uniform = (static_cast<double>(draw(endpoint) >> 11) + 1) * 0x1p-53;  // in (0, 1]
    const double weight = endpoint.weight == 0 ? 1 : endpoint.weight;
    places.push_back({endpoint.priority, endpoint.weight == 0, -std::log(uniform) / weight, i});
  }
  std::sort(places.begin(), places.end(), [](const Place& a, const Place& b) {
    return std::tie(a.priority, a.last, a.at, a.index) < std::tie(b.priority, b.last, b.at, b.index);
  });
  std::vector<DnsEndpoint> ordered;
  ordered.reserve(endpoints->size());
  for (const Place& place : places) ordered.push_back(std::move((*endpoints)[place.index]));
  *endpoints = std::move(ordered);
}

}  // namespace

DnsService FindDnsService(const DnsSource& source, const DnsSubject& subject, DnsSdPart part) {
  const std::string name_space = absl::AsciiStrToLower(subject.name_space);
  const std::string service = absl::AsciiStrToLower(subject.service);
  DnsService found = Find(source, name_space, service, subject, part);
  if (found.exists || (name_space == subject.name_space && service == subject.service)) return found;
  found = Find(source, subject.name_space, subject.service, subject, part);
  found.lower_case = false;
  return found;
}

std::set<DnsLabels> FindDnsServiceNames(const DnsSource& source, const DnsSubject& subject) {
  std::set<DnsLabels> names;
  source.Visit(absl::AsciiStrToLower(subject.name_space), "", [&](const Instance& instance) {
    const std::optional<DnsLabels> name = LabelsOfHost("_" + instance.service());
    if (!IsShown(instance, subject) || !name || name->front().size() != 1 + instance.service().size())
      return true;
    for (const std::string protocol : {"tcp", "udp"}) {
      if (PortFor(instance, protocol) != 0) names.insert({name->front(), "_" + protocol});
    }
    return true;
  });
  return names;
}

void ShuffleByWeight(std::vector<DnsEndpoint>* endpoints, balance::Random& random) {
  OrderByWeight(endpoints, [&random](const DnsEndpoint&) { return random.Next(); });
}

void RankByWeight(std::vector<DnsEndpoint>* endpoints) {
  OrderByWeight(endpoints, [](const DnsEndpoint& endpoint) { return endpoint.id_hash; });
}

bool SetDnsAddress(const std::string& address, DnsEndpoint* endpoint) {
  boost::system::error_code error;
  const auto ip = boost::asio::ip::make_address(address, error);
  if (!error) {
    endpoint->ip = ip;
    return true;
  }
  std::optional<DnsLabels> host = LabelsOfHost(address);
  if (host) endpoint->host = *std::move(host);
  return !endpoint->host.empty();
}

}  // namespace cairn::server
