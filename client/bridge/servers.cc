#include "client/bridge/servers.h"

#include <algorithm>
#include <chrono>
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
#include "client/credential_files.h"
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
constexpr std::chrono::seconds kLongestIdleTime(300);

using TlsContext = ServerLinks::Tls;

absl::Status JudgeAnswer(const Request& request, const HttpAnswer& answer) {
  const bool is_read = std::string_view(request.method) == "GET";
  const auto leader = answer.headers.find("x-consul-knownleader");
  if (is_read && (answer.headers.contains("x-cairn-stale-ms") ||
                  (leader != answer.headers.end() && leader->second == "false")))
    return absl::UnavailableError("it has no leader, so its list may be old");
  if (answer.passes() || (answer.status == 404 && request.accepts_not_found)) return absl::OkStatus();
  constexpr size_t kShownBytes = 200;
  std::string shown(absl::StripAsciiWhitespace(answer.body.substr(0, kShownBytes)));
  if (shown.starts_with('<')) shown.clear();  // A page of HTML would only hide the status.
  const std::string text = absl::StrCat("HTTP ", answer.status, " for ", request.method, " ", request.path,
                                        shown.empty() ? "" : ": ", MessageText(shown));
  if (answer.status == 401 || answer.status == 403) return absl::PermissionDeniedError(text);
  if (answer.status < 500 && answer.status != 429 && answer.status != 408)
    return absl::InvalidArgumentError(text);
  // Consul answers 500 to a registration that it finds invalid, and also while it has no leader.
  const bool may_be_refusal = answer.status == 500 && !is_read && !absl::StrContains(answer.body, "leader");
  return may_be_refusal ? absl::InternalError(text) : absl::UnavailableError(text);
}

class HttpServers final : public Servers {
 public:
  HttpServers(ServerOptions options, std::vector<server::CheckUrl> urls, const std::atomic<bool>& stop)
      : options_(std::move(options)), urls_(std::move(urls)), stop_(stop) {}
  ~HttpServers() override {
    boost::asio::post(thread_.executor(), boost::asio::use_future([this] { links_.CloseIdle(); })).wait();
  }

  absl::StatusOr<Answer> Ask(const Request& request) override {
    std::vector<std::string> problems;
    const size_t first = current_;
    for (size_t tried = 0; tried < urls_.size(); ++tried) {
      size_t server = (first + tried) % urls_.size();
      absl::StatusOr<HttpAnswer> answer = AskServer(server, request);
      const absl::Status status = answer.ok() ? JudgeAnswer(request, *answer) : answer.status();
      if (status.ok())
        return Answer{answer->status, std::move(answer->body), std::move(answer->headers), server};
      problems.push_back(absl::StrCat(urls_[server].ToString(), ": ", status.message()));
      if (!absl::IsUnavailable(status)) return absl::Status(status.code(), problems.back());
      current_.compare_exchange_strong(server, (server + 1) % urls_.size());
    }
    return absl::UnavailableError(absl::StrJoin(problems, "; "));
  }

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

  absl::StatusOr<HttpAnswer> AskServer(size_t server, const Request& request) {
    const server::CheckUrl& url = urls_[server];
    const absl::StatusOr<std::string> login = LoginFor(url);
    if (!login.ok()) return absl::UnavailableError(login.status().message());
    const absl::StatusOr<TlsContext> tls = url.tls ? Tls() : TlsContext();
    if (!tls.ok()) return tls.status();
    // A cancellation may come after the answer, so it shares the call.
    const auto call = std::make_shared<ServerCall>(
        ServerCall{.method = request.method,
                   .target = url.path + request.path,
                   .headers = absl::StrCat("User-Agent: cairn-bridge\r\nAccept: application/json\r\n", *login,
                                           request.body.empty() ? "" : "Content-Type: application/json\r\n"),
                   .body = request.body,
                   .time_limit = request.time_limit,
                   .connect_limit = kConnectLimit});
    const std::future<void> ended =
        boost::asio::co_spawn(thread_.executor(), Send(server, *call, *tls), boost::asio::use_future);
    while (ended.wait_for(kStopLatency) != std::future_status::ready) {
      if (stop_) boost::asio::post(thread_.executor(), [call] { call->Cancel(); });
    }
    if (call->answer.status == 0) return absl::UnavailableError(call->problem);
    return std::move(call->answer);
  }

  boost::asio::awaitable<void> Send(size_t server, ServerCall& call, TlsContext tls) {
    links_.Use(server);
    co_await links_.Send(server, call, tls);
    // A firewall that has dropped this connection has probably dropped the others too.
    if (call.answer.status == 0) links_.CloseIdle();
    // All requests of the bridge can be repeated.
    if (call.met_closed_link) co_await links_.Send(server, call, tls);
  }

  const ServerOptions options_;
  const std::vector<server::CheckUrl> urls_;
  const std::atomic<bool>& stop_;
  std::atomic<size_t> current_ = 0;
  RequestThread thread_;
  ServerLinks links_{thread_.executor(), thread_.names(), urls_, kLongestIdleTime};  // used on that thread
  std::mutex mutex_;                                                                 // for the rest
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
