// Remembers the addresses of the host names that instances and nodes have registered. It looks them up off
// the loop with the machine's resolver. No name from a query gets here, so this is no open resolver.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_DNS_HOST_ADDRESSES_H_
#define CAIRN_SERVER_API_DNS_HOST_ADDRESSES_H_

#include <boost/asio/ip/address.hpp>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "absl/time/time.h"
#include "common/dns/dns_source.h"
#include "common/lifetime.h"
#include "common/name_lookups.h"

namespace cairn::server {

// Resolves a host for callers on other machines. Debian's /etc/hosts maps the machine's own name to
// 127.0.1.1, where those callers would reach themselves. In place of such an address,
// this asks the name servers. Only `localhost` keeps its loopback address.
NameLookups::Found ResolveForOtherMachines(const std::string& host, const std::string& port,
                                           boost::system::error_code& failed);

class HostAddresses final : public DnsHosts {
 public:
  using Addresses = std::vector<boost::asio::ip::address>;
  static constexpr size_t kMostHosts = 10'000;

  HostAddresses(boost::asio::io_context& io, std::function<absl::Duration()> now,
                NameLookups::Resolve resolve = NameLookups::AskTheSystem)
      : io_(io), now_(std::move(now)), resolve_(std::move(resolve)) {}

  Known Find(const std::string& name) const override;
  void Refresh(const std::string& name, const std::string& owner) override;
  size_t size() const { return hosts_.size(); }

 private:
  struct Host {
    std::string name;
    Addresses addresses = {};
    absl::Duration answered_at = -absl::InfiniteDuration();
    bool is_asked = false;
    bool has_timed_out = false;  // Queries do not wait for such a name.
  };

  void OnAnswer(const std::string& name, const std::string& owner, boost::system::error_code failed,
                const NameLookups::Found& found);

  boost::asio::io_context& io_;
  const std::function<absl::Duration()> now_;
  const NameLookups::Resolve resolve_;
  std::list<Host> hosts_;  // the one that was used last comes first
  std::unordered_map<std::string, std::list<Host>::iterator> by_name_;
  std::unordered_multiset<std::string> under_way_;  // the owner of each lookup
  std::unique_ptr<NameLookups> lookups_;            // Its threads start with the first name.
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_HOST_ADDRESSES_H_
