#include "client/agent/consul/dns_lookups.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "client/agent/consul/local_request.h"
#include "common/http/request_text.h"
#include "common/names/consul_host.h"

namespace cairn::agent {
namespace {

constexpr size_t kMostFetchedServices = 1024, kMostFetchesAtOnce = 32;
// A query refreshes a list of the first age in the background, and waits if it has the second.
constexpr std::chrono::milliseconds kRefreshAge(500), kLongestAge(1000);

}  // namespace

// Names without instances go first, so that a flood of wrong names displaces no service.
void DnsLookups::MakeRoom() {
  if (entries_.size() < kMostFetchedServices) return;
  const auto worth = [](const auto& named) {
    const Entry& entry = named.second;
    const bool has_instances = entry.fetched.list != nullptr && !entry.fetched.list->instances().empty();
    return std::tuple(entry.is_fetching, has_instances, entry.asked_at);
  };
  entries_.erase(std::ranges::min_element(entries_, {}, worth));
}

bool DnsLookups::Fetch(const WatchConfig& service) {
  const SteadyClock::time_point now = SteadyClock::now();
  const std::scoped_lock lock(mutex_);
  if (!entries_.contains(service)) MakeRoom();
  Entry& entry = entries_[service];
  entry.asked_at = now;
  const bool is_due = !entry.is_fetching && now - entry.tried_at >= kRefreshAge;
  if (is_due && fetching_ < kMostFetchesAtOnce) {
    entry.is_fetching = true;
    ++fetching_;
    boost::asio::co_spawn(io_, Refresh(service, entry.index), boost::asio::detached);
  }
  if (!entry.is_fetching && !is_due) return false;
  return entry.fetched.list == nullptr || now - entry.confirmed_at >= kLongestAge;
}

FetchedService DnsLookups::Find(const WatchConfig& service) const {
  const std::scoped_lock lock(mutex_);
  const auto found = entries_.find(service);
  return found == entries_.end() ? FetchedService() : found->second.fetched;
}

Async<void> DnsLookups::Refresh(WatchConfig service, std::string index) {
  ServerCall call{
      .method = "GET",
      .target = absl::StrCat(consul_host::kInstancesPath, "?namespace=", FormEncoded(service.name_space),
                             "&service=", FormEncoded(service.service), "&index=", FormEncoded(index)),
      .headers = HeadersForProgram("", *logins_.Get()),
      .time_limit = absl::Seconds(10)};
  for (int attempt = 0; attempt < 2 && (call.answer.status == 0 || BlamesItsMember(call.answer)); ++attempt) {
    const absl::Status reachable = co_await members_.AwaitMember();
    if (!reachable.ok()) break;
    const size_t position = members_.position();
    co_await members_.Send(call);
    members_.NoteOutcome(call, position);
  }
  const bool is_refused = call.answer.status == 403;
  if (call.answer.status != 0 && std::exchange(is_refused_, is_refused) != is_refused && is_refused)
    log_.Warn("DNS finds only the services under watch: set default-token-file to a token that may read them",
              {{"service", service.service}});
  Take(service, call.answer);
}

void DnsLookups::Take(const WatchConfig& service, const HttpAnswer& answer) {
  // With 400, no service can have the name.
  const bool has_none = answer.status == 403 || answer.status == 400;
  auto list = std::make_shared<v1::DiscoverResponse>();
  const bool has_list = has_none || (answer.status == 200 && list->ParseFromString(answer.body));
  const std::scoped_lock lock(mutex_);
  --fetching_;
  Entry& entry = entries_[service];
  entry.is_fetching = false;
  entry.tried_at = SteadyClock::now();
  if (has_list || answer.status == 204) entry.confirmed_at = entry.tried_at;
  if (!has_list) return;
  const auto index = answer.headers.find("x-consul-index");
  entry.index = has_none || index == answer.headers.end() ? "" : index->second;
  entry.fetched = {std::move(list), ++versions_};
}

}  // namespace cairn::agent
