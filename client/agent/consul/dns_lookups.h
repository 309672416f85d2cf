// Fetches the services that DNS asks for, with the rights of the default token. It keeps each list for the
// next query, and for the time when no member answers.
//
// Thread safety: Fetch() and Find() from any thread. The requests run on the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_DNS_LOOKUPS_H_
#define CAIRN_CLIENT_AGENT_CONSUL_DNS_LOOKUPS_H_

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/base/thread_annotations.h"
#include "client/agent/consul/consul_listener.h"
#include "client/agent/consul/member_choice.h"

namespace cairn::agent {

class DnsLookups {
 public:
  // All references are borrowed.
  DnsLookups(boost::asio::io_context& io, MemberChoice& members, const FreshLogins& logins, Logger& log)
      : io_(io), members_(members), logins_(logins), log_(log) {}

  // These two are as in ConsulListener.
  bool Fetch(const WatchConfig& service);
  FetchedService Find(const WatchConfig& service) const;

 private:
  struct Entry {
    FetchedService fetched;
    std::string index;  // the member's, for `fetched`
    SteadyClock::time_point asked_at, confirmed_at, tried_at;
    bool is_fetching = false;
  };

  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Async<void> Refresh(WatchConfig service, std::string index);
  void Take(const WatchConfig& service, const HttpAnswer& answer);

  boost::asio::io_context& io_;
  MemberChoice& members_;
  const FreshLogins& logins_;
  Logger& log_;
  bool is_refused_ = false;
  mutable std::mutex mutex_;
  std::map<WatchConfig, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  size_t fetching_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t versions_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_DNS_LOOKUPS_H_
