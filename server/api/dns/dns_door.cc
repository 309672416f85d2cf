#include "server/api/dns/dns_door.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

// Members serve DNS where they serve clients, as far as anybody knows.
std::vector<boost::asio::ip::address> AddressesOfMembers(const Kernel& kernel) {
  std::vector<boost::asio::ip::address> addresses;
  for (const MemberInfo& member : kernel.Members()) {
    for (const std::string& text : member.client_urls) {
      const absl::StatusOr<Url> url = ParseUrl(text);
      if (!url.ok() || !url->IsAddress()) continue;
      addresses.push_back(boost::asio::ip::make_address(url->host));
      break;
    }
  }
  return addresses;
}

DnsResponderOptions ResponderOptions(const DnsDoor::Options& options, const Kernel& kernel) {
  DnsResponderOptions responder;
  responder.domain = options.domain;
  responder.datacenter = options.datacenter;
  responder.ttl = options.ttl;
  responder.name_servers = [&kernel] { return AddressesOfMembers(kernel); };
  responder.serving = [&kernel] {
    return kernel.GetIntegrity().quarantine.empty() && !kernel.IsCatchingUp();
  };
  return responder;
}

DnsServerOptions ServerOptions(const DnsDoor::Options& options) {
  DnsServerOptions server;
  server.answers_per_second = static_cast<double>(options.rate_limit);
  return server;
}

const char* NameOf(DnsCode code) {
  switch (code) {
    case DnsCode::kNoError:
      return "NOERROR";
    case DnsCode::kFormatError:
      return "FORMERR";
    case DnsCode::kServerFailure:
      return "SERVFAIL";
    case DnsCode::kNameError:
      return "NXDOMAIN";
    case DnsCode::kNotImplemented:
      return "NOTIMP";
    case DnsCode::kRefused:
      return "REFUSED";
    case DnsCode::kBadVersion:
      return "BADVERS";
  }
  return "";
}

}  // namespace

DnsDoor::DnsDoor(const Options& options, boost::asio::io_context& io, const Kernel& kernel,
                 const Registry& registry, Random& random)
    : urls_(options.urls),
      responder_(ResponderOptions(options, kernel), registry, random),
      server_(io, ServerOptions(options), responder_) {}

absl::Status DnsDoor::Listen(const rpc::TcpListener::OnTurnedAway& on_turned_away) {
  for (const Url& url : urls_) {
    const std::string address = url.host == "localhost" ? "127.0.0.1" : url.host;
    const absl::StatusOr<uint16_t> port = server_.Listen(address, url.port, on_turned_away);
    if (port.ok()) continue;
    return absl::Status(port.status().code(), absl::StrCat("cannot serve DNS (check --listen-dns-urls): ",
                                                           port.status().message()));
  }
  return absl::OkStatus();
}

void DnsDoor::AddMetrics(MetricFamilies* out) const {
  const DnsStats& answers = responder_.stats();
  for (DnsCode code : {DnsCode::kNoError, DnsCode::kFormatError, DnsCode::kServerFailure, DnsCode::kNameError,
                       DnsCode::kNotImplemented, DnsCode::kRefused, DnsCode::kBadVersion}) {
    out->Counter("cairn_dns_answers_total", "DNS queries answered, by response code.",
                 answers.by_code[static_cast<size_t>(code)], {{"code", NameOf(code)}});
  }
  out->Counter("cairn_dns_answers_rendered_total", "DNS answers that were not kept from before.",
               answers.rendered);
  out->Gauge("cairn_dns_kept_bytes", "Memory of the answers that are kept, estimated.", answers.kept_bytes);
  const DnsServerStats server = server_.stats();
  out->Counter("cairn_dns_udp_packets_total", "Packets received over UDP.", server.udp_packets);
  out->Counter("cairn_dns_udp_limited_total",
               "UDP queries over the limit of their source network, by what became of them.",
               server.udp_truncated, {{"answer", "truncated"}});
  out->Counter("cairn_dns_udp_limited_total",
               "UDP queries over the limit of their source network, by what became of them.",
               server.udp_dropped, {{"answer", "none"}});
  out->Counter("cairn_dns_tcp_queries_total", "Queries received over TCP.", server.tcp_queries);
  out->Gauge("cairn_dns_tcp_connections", "Open TCP connections of DNS clients.", server.tcp_connections);
}

}  // namespace cairn::server
