#include "client/bridge/servers.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/use_future.hpp"
#include "client/bridge/pacer.h"
#include "client/credential_files.h"
#include "common/compression.h"
#include "common/http/client_tls.h"
#include "common/http/login_files.h"
#include "common/http/request_thread.h"
#include "common/http/server_links.h"
#include "common/message_text.h"
#include "common/saved_text.h"

namespace cairn::client::bridge {
namespace {

constexpr absl::Duration kConnectLimit = absl::Seconds(3), kTlsFilesAge = absl::Seconds(30);
constexpr std::chrono::milliseconds kStopLatency(100);
constexpr std::chrono::seconds kLongestIdleTime(300), kLongestWaitAtLimit(30);

using TlsContext = ServerLinks::Tls;

// Of several servers' failures, the one with the highest rank gives the code and the cause. A server that
// may serve the request later counts more than one that refuses it.
int RankOfFailure(const absl::Status& status) {
  const Cause cause = CauseOf(status);
  return cause == Cause::kRateLimit     ? 3
         : cause == Cause::kUnreachable ? 0
         : absl::IsUnavailable(status)  ? 2
                                        : 1;
}

// Netflix's own Eureka compresses every list, whatever the request accepts.
absl::Status Uncompress(HttpAnswer* answer) {
  constexpr size_t kMostPlainBytes = size_t{256} << 20;
  const auto encoding = answer->headers.find("content-encoding");
  if (encoding == answer->headers.end() || answer->body.empty() ||
      !absl::EqualsIgnoreCase(encoding->second, "gzip"))
    return absl::OkStatus();
  const GunzipResult result = Gunzip(std::exchange(answer->body, {}), kMostPlainBytes, &answer->body);
  if (result == GunzipResult::kOk) return absl::OkStatus();
  return absl::UnavailableError(result == GunzipResult::kTooLarge ? "its answer has more than 256 MiB"
                                                                  : "its answer is broken gzip");
}

class HttpServers final : public Servers {
 public:
  HttpServers(ServerOptions options, std::vector<server::CheckUrl> urls, const std::atomic<bool>& stop)
      : options_(std::move(options)), urls_(std::move(urls)), stop_(stop) {
    for (const server::CheckUrl& url : urls_)
      links_.emplace_back(thread_.executor(), thread_.names(), std::vector{url}, kLongestIdleTime);
  }
  ~HttpServers() override {
    const auto close_all = [this] {
      for (ServerLinks& links : links_) links.CloseIdle();
    };
    boost::asio::post(thread_.executor(), boost::asio::use_future(close_all)).wait();
  }

  absl::StatusOr<Answer> Ask(const Request& request) override {
    // Consul has one limit for reads, and one for writes.
    Pacer& pacer = std::string_view(request.method) == "GET" ? reads_ : writes_;
    const Pacer::Clock::time_point end = Pacer::Clock::now() + kLongestWaitAtLimit;
    while (true) {
      const Pacer::Clock::time_point now = Pacer::Clock::now();
      Pause(absl::FromChrono(pacer.Reserve(now) - now), stop_);
      absl::StatusOr<Answer> answer = AskInTurn(request);
      if (CauseOf(answer.status()) != Cause::kRateLimit) return answer;
      pacer.SlowDown(now, Pacer::Clock::now());
      if (stop_ || Pacer::Clock::now() >= end) return answer;
    }
  }

  bool has_met_rate_limit() const override { return reads_.has_met_limit(); }

  std::vector<std::string> addresses() const override {
    std::vector<std::string> addresses;
    addresses.reserve(urls_.size());
    for (const server::CheckUrl& url : urls_) addresses.push_back(url.HostPort());
    return addresses;
  }

  // Returns the header's line, or "" without a login.
  absl::StatusOr<std::string> LoginFor(const server::CheckUrl& url) const {
    if (!url.credentials.empty() || !options_.user.empty()) {
      const std::string pair =
          url.credentials.empty() ? absl::StrCat(options_.user, ":", options_.password) : url.credentials;
      return absl::StrCat("Authorization: Basic ", absl::Base64Escape(pair), "\r\n");
    }
    if (options_.token_file.empty()) return "";
    const absl::StatusOr<std::string> token = ReadTokenFile(options_.token_file);
    if (!token.ok()) return token.status();
    return absl::StrCat("Authorization: Bearer ", *token, "\r\n");
  }

  // While the files are being replaced, it returns the last good context.
  absl::StatusOr<TlsContext> Tls() {
    const std::scoped_lock lock(mutex_);
    if (absl::Now() - tls_read_at_ < kTlsFilesAge) return tls_;
    absl::StatusOr<TlsContext> fresh = ReadTlsFiles();
    if (!fresh.ok() && tls_ == nullptr) return fresh;
    if (fresh.ok()) tls_ = *std::move(fresh);
    tls_read_at_ = absl::Now();
    return tls_;
  }

 private:
  absl::StatusOr<TlsContext> ReadTlsFiles() const {
    if (absl::Status status =
            client::CheckTlsFiles({options_.ca_file, options_.cert_file, options_.key_file});
        !status.ok())
      return status;
    const absl::StatusOr<TlsPems> pems = ReadTlsPems(options_.ca_file, options_.cert_file, options_.key_file);
    if (!pems.ok()) return pems.status();
    absl::StatusOr<boost::asio::ssl::context> context =
        ClientTlsWithCertificate(pems->ca, pems->cert, pems->key);
    if (!context.ok()) return context.status();
    return std::make_shared<boost::asio::ssl::context>(*std::move(context));
  }

  absl::StatusOr<Answer> AskInTurn(const Request& request) {
    std::vector<std::string> problems;
    absl::Status chief;
    size_t first = request.server.value_or(current_);
    for (size_t tried = 0; tried < (request.server.has_value() ? 1 : urls_.size()); ++tried) {
      const size_t server = (first + tried) % urls_.size();
      absl::StatusOr<HttpAnswer> answer = AskServer(server, request);
      if (answer.ok()) {
        if (tried > 0) current_.compare_exchange_strong(first, server);
        return Answer{answer->status, std::move(answer->body), std::move(answer->headers), server};
      }
      problems.push_back(absl::StrCat(urls_[server].ToString(), ": ", answer.status().message()));
      if (chief.ok() || RankOfFailure(answer.status()) > RankOfFailure(chief)) chief = answer.status();
    }
    return WithCause({chief.code(), absl::StrJoin(problems, "; ")}, CauseOf(chief));
  }

  absl::StatusOr<HttpAnswer> AskServer(size_t server, const Request& request) {
    const server::CheckUrl& url = urls_[server];
    const absl::StatusOr<std::string> login = LoginFor(url);
    if (!login.ok()) return absl::UnavailableError(login.status().message());
    const absl::StatusOr<TlsContext> tls = url.tls ? Tls() : TlsContext();
    if (!tls.ok()) return tls.status();
    // A cancellation may come after the answer, so it shares the call.
    const auto call = std::make_shared<ServerCall>(ServerCall{
        .method = request.method,
        .target = url.path + request.path,
        .headers = absl::StrCat("User-Agent: cairn-bridge\r\nAccept: application/json\r\n", *login,
                                options_.product == Product::kEureka ? "Accept-Encoding: gzip\r\n" : "",
                                request.body.empty() ? "" : "Content-Type: application/json\r\n"),
        .body = request.body,
        .time_limit = request.time_limit,
        .connect_limit = kConnectLimit});
    const std::future<void> ended =
        boost::asio::co_spawn(thread_.executor(), Send(server, *call, *tls), boost::asio::use_future);
    while (ended.wait_for(kStopLatency) != std::future_status::ready) {
      if (stop_) boost::asio::post(thread_.executor(), [call] { call->Cancel(); });
    }
    if (absl::Status plain = Uncompress(&call->answer); !plain.ok()) return plain;
    // An accepted status can still come from a server without a leader.
    const unsigned status = call->answer.status;
    if (std::ranges::count(request.accepts, status) > 0) call->answer.status = 200;
    if (absl::Status verdict = JudgeCall(options_.product, *call, request.path); !verdict.ok())
      return verdict;
    call->answer.status = status;
    return std::move(call->answer);
  }

  boost::asio::awaitable<void> Send(size_t server, ServerCall& call, TlsContext tls) {
    ServerLinks& links = links_[server];
    co_await links.Send(0, call, tls);
    // A firewall that has dropped this connection has probably dropped the others too.
    if (call.answer.status == 0) links.CloseIdle();
    // All requests of the bridge can be repeated.
    if (call.met_closed_link) co_await links.Send(0, call, tls);
  }

  const ServerOptions options_;
  const std::vector<server::CheckUrl> urls_;
  const std::atomic<bool>& stop_;
  std::atomic<size_t> current_ = 0;
  Pacer reads_, writes_;
  RequestThread thread_;
  std::deque<ServerLinks> links_;  // one for each URL; used on that thread
  std::mutex mutex_;               // for the rest
  TlsContext tls_;
  absl::Time tls_read_at_ = absl::InfinitePast();
};

}  // namespace

absl::StatusOr<std::unique_ptr<Servers>> Servers::Create(const ServerOptions& options,
                                                         const std::atomic<bool>& stop) {
  std::vector<server::CheckUrl> urls;
  const bool prefers_tls = !options.ca_file.empty() || !options.cert_file.empty();
  for (const absl::string_view part : absl::StrSplit(options.urls, ',', absl::SkipWhitespace())) {
    std::string text(absl::StripAsciiWhitespace(part));
    if (!absl::StrContains(text, "://")) text.insert(0, prefers_tls ? "https://" : "http://");
    absl::StatusOr<server::CheckUrl> url = server::ParseCheckUrl(text);
    if (!url.ok() || url->host.empty() || absl::StrContains(url->path, '?')) {
      // The parser's error would show a password.
      return absl::InvalidArgumentError(absl::StrCat(
          absl::StrContains(text, '@') ? "an address with a login" : QuotedInMessage(text),
          " is no server's URL: write http://HOST:PORT or https://HOST:PORT, and percent-encode a password"));
    }
    url->path.erase(url->path.find_last_not_of('/') + 1);
    urls.push_back(*std::move(url));
  }
  if (urls.empty()) return absl::InvalidArgumentError("a list of servers is empty");
  auto servers = std::make_unique<HttpServers>(options, urls, stop);
  absl::Status status = servers->LoginFor(urls.front()).status();
  if (std::ranges::any_of(urls, &server::Url::tls)) status.Update(servers->Tls().status());
  if (!status.ok()) return status;
  return servers;
}

void InParallel(size_t count, size_t threads, const std::function<void(size_t)>& work) {
  std::atomic<size_t> next = 0;
  const auto run = [&] {
    for (size_t i = next++; i < count; i = next++) work(i);
  };
  std::vector<std::jthread> others;
  for (size_t i = 1; i < std::min(count, threads); ++i) others.emplace_back(run);
  run();
}

bool Pause(absl::Duration time, const std::atomic<bool>& stop) {
  const auto end = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(time);
  for (auto now = std::chrono::steady_clock::now(); !stop && now < end;
       now = std::chrono::steady_clock::now())
    std::this_thread::sleep_until(std::min(end, now + kStopLatency));
  return !stop;
}

}  // namespace cairn::client::bridge
