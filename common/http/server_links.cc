#include "common/http/server_links.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace cairn {
namespace {

constexpr size_t kMostIdleLinks = 32, kMostAnswerBytes = size_t{256} << 20;

}  // namespace

struct ServerLinks::Link {
  Link(ServerLinks& links, Tls context, absl::Duration limit)
      : tls(std::move(context)), connection(links.executor_, links.names_, limit) {}

  const Tls tls;
  ClientConnection connection;
  std::chrono::steady_clock::time_point idle_since;
};

ServerLinks::ServerLinks(boost::asio::any_io_executor executor, server::NameLookups& names,
                         std::vector<server::CheckUrl> servers, std::chrono::seconds longest_idle)
    : executor_(std::move(executor)),
      names_(names),
      servers_(std::move(servers)),
      longest_idle_(longest_idle) {}

ServerLinks::~ServerLinks() = default;

void ServerLinks::Use(size_t server) {
  if (std::exchange(in_use_, server) != server) CloseIdle();
}

void ServerLinks::CloseIdle() { idle_.clear(); }

std::unique_ptr<ServerLinks::Link> ServerLinks::TakeIdle(const Tls& tls) {
  const auto oldest = std::chrono::steady_clock::now() - longest_idle_;
  std::erase_if(idle_, [&](const auto& link) { return link->idle_since < oldest || link->tls != tls; });
  while (!idle_.empty()) {
    std::unique_ptr<Link> link = std::move(idle_.back());
    idle_.pop_back();
    if (link->connection.IsOpenAndQuiet()) return link;
  }
  return nullptr;
}

boost::asio::awaitable<bool> ServerLinks::Connect(Link& link, const server::CheckUrl& url) const {
  const auto check_family = [source = source_](const ClientConnection::Endpoint& endpoint) {
    if (!source.has_value() || source->is_v4() == endpoint.address().is_v4()) return absl::OkStatus();
    return absl::FailedPreconditionError("its address is not of the same family as this host's, " +
                                         source->to_string());
  };
  const ClientConnection::Route route{
      .url = url, .tls = link.tls.get(), .check_address = check_family, .source = source_};
  co_return co_await link.connection.Open(route);
}

boost::asio::awaitable<void> ServerLinks::Send(size_t server, ServerCall& call, Tls tls) {
  const server::CheckUrl& url = servers_[server];
  std::unique_ptr<Link> link = server == in_use_ ? TakeIdle(tls) : nullptr;
  const bool was_idle = link != nullptr;
  if (!was_idle)
    link = std::make_unique<Link>(*this, std::move(tls), call.connect_limit.value_or(call.time_limit));
  call.connection = &link->connection;
  call.answer = {};
  call.failed_at.reset();
  call.was_sent = call.is_cancelled = false;
  bool is_open = was_idle;
  if (!is_open) is_open = co_await Connect(*link, url);
  if (is_open && !call.is_cancelled) {
    if (was_idle || call.connect_limit.has_value()) link->connection.StartClock(call.time_limit);
    call.was_sent = true;
    call.local_address = link->connection.local_address();
    std::string text =
        absl::StrCat(call.method, " ", call.target, " HTTP/1.1\r\nHost: ", url.HostHeader(), "\r\n",
                     call.headers, "Content-Length: ", call.body.size(), "\r\n\r\n", call.body);
    call.answer = co_await link->connection.Ask(std::move(text), kMostAnswerBytes);
  }
  call.connection = nullptr;
  call.met_closed_link = call.answer.status == 0 && was_idle && !link->connection.is_late();
  if (call.answer.status == 0) {
    call.problem = link->connection.Problem();
    call.failed_at = link->connection.failure().step;
    co_return;
  }
  const auto closes = call.answer.headers.find("connection");
  if (server != in_use_ || idle_.size() >= kMostIdleLinks ||
      (closes != call.answer.headers.end() && absl::EqualsIgnoreCase(closes->second, "close")))
    co_return;
  link->connection.StartClock(absl::FromChrono(2 * longest_idle_));
  link->idle_since = std::chrono::steady_clock::now();
  idle_.push_back(std::move(link));
}

}  // namespace cairn
