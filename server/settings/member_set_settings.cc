#include "server/settings/member_set_settings.h"

#include <utility>

#include "boost/asio/ip/host_name.hpp"
#include "common/dns/dns_name.h"
#include "server/settings/named_members.h"

namespace cairn::server {
namespace {

// `set` was read as if cairn-observer-0 were member 0 of a set called cairn-observer.
void MakeObserver(Converter* in, const std::string& name, MemberSet* set) {
  if (set->takes_over) in->Fail("member-set-observer", "excludes --member-set-take-over: remove one of them");
  if (!set->prefix.ends_with("-" + std::string(kObserverInfix)) || set->own >= kMaxSetObservers) {
    return in->Fail(
        "name",
        absl::StrCat("\"", name,
                     "\": an observer of a set needs a name like cairn-observer-0, with a number below ",
                     kMaxSetObservers));
  }
  set->prefix.resize(set->prefix.size() - kObserverInfix.size());
  set->observer = std::exchange(set->own, kMaxSetSize);
}

}  // namespace

std::string ReadMemberName(const Converter& in) {
  if (in.IsSet("name") || in.Text("member-set-size").empty()) return in.Text("name");
  boost::system::error_code ignored;
  const std::string host = boost::asio::ip::host_name(ignored);
  return host.substr(0, host.find('.'));
}

void ReadMemberSet(Converter* in, Options* options) {
  MemberSet set;
  set.domain = in->Text("member-set-domain");
  set.takes_over = in->Boolean("member-set-take-over");
  const bool observes = in->Boolean("member-set-observer");
  if (in->Text("member-set-size").empty()) {
    if (observes)
      in->Fail("member-set-observer",
               "needs --member-set-size; without a set, use cairn member add --observer");
    if (set.takes_over) in->Fail("member-set-take-over", "needs --member-set-size");
    // Without the size, each machine would found a cluster of its own.
    if (!set.domain.empty()) in->Fail("member-set-domain", "needs --member-set-size");
    return;
  }
  set.size = static_cast<size_t>(in->Integer("member-set-size", 1, kMaxSetSize));
  for (const char* other : {"discovery-mdns", "discovery-srv", "initial-cluster"}) {
    if (!in->Text(other).empty())
      in->Fail("member-set-size", absl::StrCat("excludes --", other, ": remove one of them"));
  }
  if (options->join_existing)
    in->Fail("initial-cluster-state",
             "with --member-set-size a member finds that out by itself: remove this setting");
  const std::string& name = options->name;
  set.own = NumberInName(name).value_or(kMaxSetSize);
  if (set.own >= kMaxSetSize || name.find('.') != std::string::npos || !ParseDnsDomain(name).ok()) {
    in->Fail("name",
             absl::StrCat("\"", name, "\": a member of a set needs a name like cairn-0, with a number below ",
                          kMaxSetSize, "; the default is the host name"));
  }
  set.prefix = name.substr(0, name.rfind('-') + 1);
  if (observes) MakeObserver(in, name, &set);
  if (set.takes_over && set.own < set.size) {
    in->Fail("member-set-take-over",
             absl::StrCat("this member leaves afterwards, so give it a name with a number from ", set.size,
                          " to ", kMaxSetSize - 1));
  }
  if (!set.domain.empty() && !ParseDnsDomain(set.domain).ok())
    in->Fail("member-set-domain", "write a domain like cairn.default.svc");
  if (!in->status().ok()) return;
  AdvertiseHost(in, "member-set-size", set.PeerUrlOf(set.own).host, options);
  if (!in->status().ok()) return;
  set.peer_port = options->initial_advertise_peer_urls.front().port;
  // The other settings compare URLs as they are parsed.
  if (const std::string url = set.PeerUrlOf(set.own).ToString();
      ParseUrl(url).value_or(Url()).ToString() != url)
    in->Fail("member-set-domain", "write the name and the domain in lower case, without a dot at the end");
  options->initial_cluster.clear();
  for (size_t number = 0; number < set.size; ++number)
    options->initial_cluster.push_back({set.NameOf(number), {set.PeerUrlOf(number)}});
  options->member_set = set;
}

}  // namespace cairn::server
