#include "server/settings/named_members.h"

#include <algorithm>

namespace cairn::server {
namespace {

constexpr uint16_t kUsualPeerPort = 2380;

void CheckPeerCertificates(Converter* in, const std::string& mode, const std::string& host,
                           const Options& options) {
  if (in->Text("peer-cert-file").empty() || in->Text("peer-trusted-ca-file").empty()) {
    in->Fail(mode,
             absl::StrCat("needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, even with "
                          "--insecure-listen, because only they keep strangers out: run cairn cert init, and "
                          "cairn cert issue ",
                          options.name, " --host ", host));
  }
  for (const Url& url : options.listen_peer_urls) {
    if (url.tls && !url.IsLoopback()) continue;
    in->Fail("listen-peer-urls", absl::StrCat(url.ToString(), ": --", mode,
                                              " needs https and an address that other machines "
                                              "reach: remove this setting, or use https://0.0.0.0:",
                                              kUsualPeerPort));
  }
}

// Clients use the name too, because the certificate has it and the address may change.
void AdvertiseHostToClients(const std::string& host, Options* options) {
  std::vector<Url> named;
  for (Url url : options->advertise_client_urls) {
    if (url.IsLoopback()) continue;
    url.host = host;
    if (std::ranges::count(named, url) == 0) named.push_back(url);
  }
  if (!named.empty()) options->advertise_client_urls = named;
}

}  // namespace

std::vector<Url> ReadPeerListeners(Converter* in) {
  const bool is_named = !in->Text("discovery-mdns").empty() || !in->Text("member-set-size").empty();
  if (in->IsSet("listen-peer-urls") || !is_named) return in->Urls("listen-peer-urls");
  return {{"0.0.0.0", kUsualPeerPort, /*tls=*/true}};
}

void AdvertiseHost(Converter* in, const std::string& mode, const std::string& host, Options* options) {
  CheckPeerCertificates(in, mode, host, *options);
  if (!in->status().ok()) return;
  const std::vector<Url> urls = {{host, options->listen_peer_urls.front().port, /*tls=*/true}};
  if (in->IsSet("initial-advertise-peer-urls") && options->initial_advertise_peer_urls != urls) {
    in->Fail("initial-advertise-peer-urls",
             absl::StrCat("with --", mode, " it is ", JoinUrls(urls), ": remove this setting"));
  }
  options->initial_advertise_peer_urls = urls;
  if (!in->IsSet("advertise-client-urls")) AdvertiseHostToClients(host, options);
}

}  // namespace cairn::server
