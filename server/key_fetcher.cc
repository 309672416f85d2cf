#include "server/key_fetcher.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/as_tuple.hpp"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/steady_timer.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/core/tcp_stream.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"
#include "boost/beast/http/string_body.hpp"
#include "boost/beast/ssl/ssl_stream.hpp"
#include "common/crypto/trust.h"
#include "common/names/check_url.h"
#include "server/loop/name_lookups.h"
#include "storage/disk/file_util.h"

namespace cairn::server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using Endpoints = std::vector<asio::ip::tcp::endpoint>;
using Deadline = std::chrono::steady_clock::time_point;

constexpr auto kAwait = asio::as_tuple(asio::use_awaitable);
constexpr std::chrono::seconds kFetchLimit(5);
constexpr size_t kMaxDocumentBytes = 256 << 10;

absl::Status FetchError(const char* doing, const boost::system::error_code& error) {
  return absl::UnavailableError(
      absl::StrCat(doing, ": ", error == beast::error::timeout ? "no answer within 5s" : error.message()));
}

// Reads the file each time, because Kubernetes rotates it.
absl::StatusOr<std::string> AuthorizationLine(const std::string& token_file) {
  if (token_file.empty())
    return absl::FailedPreconditionError("--send-token needs cairnd's setting --issuer-token-file");
  absl::StatusOr<std::string> token = storage::ReadFile(token_file);
  if (!token.ok()) return token;
  absl::StripAsciiWhitespace(&*token);
  if (token->empty() || !std::ranges::all_of(*token, absl::ascii_isgraph))
    return absl::FailedPreconditionError("the file of --issuer-token-file must hold one token");
  return absl::StrCat("Authorization: Bearer ", *token, "\r\n");
}

asio::ssl::context TrustingContext(const std::string& ca_pem) {
  asio::ssl::context context(asio::ssl::context::tls_client);
  SSL_CTX* const native = context.native_handle();
  SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
  SSL_CTX_set_verify(native, SSL_VERIFY_PEER, nullptr);
  if (ca_pem.empty()) {
    SSL_CTX_set_default_verify_paths(native);
  } else {
    SSL_CTX_set_cert_store(native, MakeTrustStore(ParseCertificates(ca_pem)).release());
  }
  SSL_CTX_set_cert_verify_callback(
      native,
      [](X509_STORE_CTX* chain, void* /*argument*/) {
        return VerifyChain(chain, CertificateUse::kServer).ok() ? 1 : 0;
      },
      nullptr);
  return context;
}

}  // namespace

class KeyFetcher::Worker {
 public:
  explicit Worker(const KeyFetcher& owner) : owner_(owner), thread_([this] { io_.run(); }) {}
  ~Worker() {
    io_.stop();
    thread_.join();
  }

  void Start(DocumentRequest request, absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
    asio::co_spawn(io_, Get(std::move(request)),
                   [this, done = std::move(done)](const std::exception_ptr& failed,
                                                  absl::StatusOr<std::string> body) mutable {
                     if (failed != nullptr) body = absl::InternalError("the request could not be made");
                     owner_.loop_.Post([done = std::move(done), body = std::move(body)]() mutable {
                       done(std::move(body));
                     });
                   });
  }

 private:
  asio::awaitable<absl::StatusOr<Endpoints>> Resolve(CheckUrl url, Deadline deadline) {
    struct Answer {
      asio::steady_timer arrival;
      boost::system::error_code error = beast::error::timeout;
      NameLookups::Found found = {};
    };
    const auto answer = std::make_shared<Answer>(Answer{asio::steady_timer(io_, deadline)});
    NameLookups::Done on_answer = [weak = std::weak_ptr(answer)](boost::system::error_code error,
                                                                 NameLookups::Found found) {
      const auto waiting = weak.lock();
      if (waiting == nullptr) return;
      waiting->error = error;
      waiting->found = std::move(found);
      waiting->arrival.cancel();
    };
    const auto lookup = names_.Begin(url.host, std::to_string(url.port), std::move(on_answer));
    co_await answer->arrival.async_wait(kAwait);
    lookup->given_up = true;
    if (answer->error) co_return FetchError("resolving the name", answer->error);
    absl::Status refusal = absl::UnavailableError("the name has no address");
    Endpoints endpoints;
    for (const asio::ip::tcp::endpoint& endpoint : NameLookups::AddressesIn(answer->found, round_++)) {
      const absl::Status allowed = owner_.targets_.Check(endpoint.address(), endpoint.port());
      allowed.ok() ? endpoints.push_back(endpoint) : void(refusal = allowed);
    }
    if (endpoints.empty()) co_return refusal;
    co_return endpoints;
  }

  asio::awaitable<absl::StatusOr<std::string>> Get(DocumentRequest request) {
    const Deadline deadline = std::chrono::steady_clock::now() + kFetchLimit;
    const absl::StatusOr<CheckUrl> url = ParseCheckUrl(request.url);
    if (!url.ok()) co_return url.status();
    absl::StatusOr<std::string> login = std::string();
    if (request.sends_token) login = AuthorizationLine(owner_.token_file_);
    if (!login.ok()) co_return login.status();
    const absl::StatusOr<Endpoints> endpoints = co_await Resolve(*url, deadline);
    if (!endpoints.ok()) co_return endpoints.status();

    asio::ssl::context context = TrustingContext(request.ca_pem);
    beast::ssl_stream<beast::tcp_stream> stream(io_, context);
    stream.next_layer().expires_at(deadline);
    const auto [not_connected, endpoint] = co_await stream.next_layer().async_connect(*endpoints, kAwait);
    if (not_connected) co_return FetchError("connecting", not_connected);
    boost::system::error_code is_name;
    asio::ip::make_address(url->host, is_name);
    if (is_name) SSL_set_tlsext_host_name(stream.native_handle(), url->host.c_str());
    if (!ExpectHost(SSL_get0_param(stream.native_handle()), url->host))
      co_return absl::InvalidArgumentError("the host is not valid");
    const auto [no_tls] = co_await stream.async_handshake(asio::ssl::stream_base::client, kAwait);
    if (no_tls) co_return FetchError("TLS (check --ca-file)", no_tls);

    // Some providers build the issuer's URL from this header, so it must not have the default port.
    const std::string host =
        url->port == 443 ? url->Authority().substr(0, url->Authority().rfind(':')) : url->Authority();
    const std::string text =
        absl::StrCat("GET ", url->path.empty() ? "/" : url->path, " HTTP/1.1\r\nHost: ", host,
                     "\r\nUser-Agent: cairn\r\nAccept: application/json, "
                     "application/jwk-set+json\r\nConnection: close\r\n",
                     *login, "\r\n");
    const auto [not_written, written] = co_await asio::async_write(stream, asio::buffer(text), kAwait);
    if (not_written) co_return FetchError("writing the request", not_written);
    beast::flat_buffer buffer(kMaxDocumentBytes);
    beast::http::response_parser<beast::http::string_body> parser;
    parser.header_limit(64 << 10);
    parser.body_limit(kMaxDocumentBytes);
    const auto [not_read, read] = co_await beast::http::async_read(stream, buffer, parser, kAwait);
    // An answer without a length ends with its connection. A document that was cut is no valid JSON.
    const bool has_ended =
        not_read == asio::ssl::error::stream_truncated && parser.is_header_done() && parser.need_eof();
    if (not_read && !has_ended) co_return FetchError("reading the answer", not_read);
    const unsigned status = parser.get().result_int();
    if (status == 200) co_return std::move(parser.get().body());
    const char* advice = status / 100 == 3                ? ": redirects are not followed"
                         : status == 401 || status == 403 ? ": the keys may need --keys-url with --send-token"
                                                          : "";
    co_return absl::UnavailableError(absl::StrCat("HTTP ", status, advice));
  }

  const KeyFetcher& owner_;
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_ = asio::make_work_guard(io_);
  NameLookups names_{io_, 4};
  size_t round_ = 0;
  std::thread thread_;
};

KeyFetcher::KeyFetcher(AsioLoop& loop, const CheckTargets& targets, std::string token_file)
    : loop_(loop), targets_(targets), token_file_(std::move(token_file)) {}

KeyFetcher::~KeyFetcher() = default;

void KeyFetcher::Fetch(DocumentRequest request, absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
  if (worker_ == nullptr) worker_ = std::make_unique<Worker>(*this);
  worker_->Start(std::move(request), std::move(done));
}

}  // namespace cairn::server
