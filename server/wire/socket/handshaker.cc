#include "server/wire/socket/handshaker.h"

#include <openssl/err.h>
#include <sys/socket.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "boost/asio/post.hpp"

namespace cairn::wire {
namespace {

constexpr std::chrono::milliseconds kSweepInterval(50);
// How long the other side may keep a place while others are queued: within its first message, and later.
constexpr std::chrono::milliseconds kHelloPatience(100);
constexpr std::chrono::milliseconds kAnswerPatience(2000);

constexpr std::string_view kUseHttps =
    "HTTP/1.0 400 Bad Request\r\ncontent-type: text/plain\r\n\r\nThis port speaks TLS: use https://\n";

std::string WhyHandshakeFailed(SSL* ssl) {
  const auto verification = SSL_get_verify_result(ssl);
  const int reason = ERR_GET_REASON(ERR_peek_error());
  std::string text = ERR_peek_error() == 0 ? "the other side closed the connection" : TakeOpenSslError();
  if (reason == SSL_R_HTTP_REQUEST)
    (void)send(SSL_get_fd(ssl), kUseHttps.data(), kUseHttps.size(), MSG_NOSIGNAL);
  if (reason == SSL_R_HTTP_REQUEST || reason == SSL_R_WRONG_VERSION_NUMBER)
    return "the other side does not speak TLS";
  if (reason != SSL_R_CERTIFICATE_VERIFY_FAILED) return text;
  if (verification == X509_V_ERR_CERT_REJECTED)
    return "the certificate's name is not among the allowed names";
  return std::string("the certificate is refused: ") + X509_verify_cert_error_string(verification);
}

}  // namespace

// While `working` is true, only the thread uses the fields from `context` on.
struct Handshaker::Handshake {
  Handshake(Tcp::socket connected, Done callback) : socket(std::move(connected)), done(std::move(callback)) {}

  Tcp::socket socket;
  const int fd = socket.native_handle();
  Done done;  // null after the end
  Clock::time_point deadline;
  Clock::time_point stalls_at = Clock::time_point::max();
  std::list<HandshakePtr>::iterator in_open;
  std::list<HandshakePtr>* list = nullptr;  // running_, queued_ or none
  std::list<HandshakePtr>::iterator in_list;
  bool has_answered = false;
  bool working = false;

  std::shared_ptr<const TlsContext> context;
  std::shared_ptr<const TlsContext> newer;  // A reload has overtaken the handshake.
  std::string host;                         // empty for an accepted connection
  SslPtr ssl;
  int result = SSL_ERROR_WANT_READ;
  std::string problem;
};

Handshaker::Handshaker(boost::asio::io_context& io, const HandshakeLimits& limits, CurrentContext context)
    : io_(io),
      limits_(limits),
      context_(std::move(context)),
      sweep_timer_(io),
      threads_(limits.threads, limits.niceness) {}

Handshaker::~Handshaker() {
  threads_.Stop();
  for (const HandshakePtr& handshake : open_) {
    boost::system::error_code ignored;
    ignored = handshake->socket.close(ignored);
    handshake->done = nullptr;
  }
}

Handshaker::HandshakePtr Handshaker::Open(Tcp::socket socket, Done done) {
  if (open_.size() >= limits_.max_open) {
    const auto oldest = std::ranges::find(open_, false, [](const HandshakePtr& one) { return one->working; });
    if (oldest != open_.end()) End(*oldest, "too many handshakes are under way");
  }
  boost::system::error_code ignored;
  ignored = socket.set_option(Tcp::no_delay(true), ignored);
  ignored = socket.non_blocking(true, ignored);
  auto handshake = std::make_shared<Handshake>(std::move(socket), std::move(done));
  handshake->deadline = Clock::now() + limits_.time_limit;
  handshake->in_open = open_.insert(open_.end(), handshake);
  if (!sweeps_) Sweep();
  return handshake;
}

void Handshaker::Accept(Tcp::socket socket, Done done) {
  const HandshakePtr handshake = Open(std::move(socket), std::move(done));
  handshake->socket.async_wait(Tcp::socket::wait_read,
                               lifetime_.Guard([this, handshake](const boost::system::error_code&) {
                                 if (handshake->done == nullptr) return;
                                 handshake->list = &queued_;
                                 handshake->in_list = queued_.insert(queued_.end(), handshake);
                                 StartQueued();
                               }));
}

void Handshaker::Connect(Tcp::socket socket, const std::string& host, Done done) {
  const HandshakePtr handshake = Open(std::move(socket), std::move(done));
  handshake->host = host;
  handshake->context = context_();
  Work(handshake);  // The member's own calls need no place.
}

void Handshaker::StartQueued() {
  while (!queued_.empty() && running_.size() < limits_.max_running) {
    const HandshakePtr handshake = queued_.front();
    running_.splice(running_.end(), queued_, queued_.begin());
    handshake->list = &running_;
    handshake->context = context_();
    Work(handshake);
  }
}

// The loop must not close the socket while the thread uses it, so the time limit waits for the step.
void Handshaker::Work(const HandshakePtr& handshake) {
  handshake->working = true;
  auto back = lifetime_.Guard([this, handshake] { OnStep(handshake); });
  threads_.Post([&io = io_, state = handshake.get(), back = std::move(back)]() mutable {
    Step(*state);
    boost::asio::post(io, std::move(back));
  });
}

void Handshaker::Step(Handshake& handshake) {
  if (handshake.newer != nullptr) {
    handshake.context = std::exchange(handshake.newer, nullptr);
    handshake.problem = handshake.context->WhyRefused(ChainOf(handshake.ssl.get()));
    if (!handshake.problem.empty()) handshake.result = SSL_ERROR_SSL;
    return;
  }
  if (handshake.ssl == nullptr) {
    handshake.ssl = handshake.host.empty() ? handshake.context->NewServer(handshake.fd)
                                           : handshake.context->NewClient(handshake.fd, handshake.host);
  }
  SSL* const ssl = handshake.ssl.get();
  if (ssl == nullptr) {
    handshake.result = SSL_ERROR_SSL;
    handshake.problem = TakeOpenSslError();
    return;
  }
  ERR_clear_error();
  handshake.result = SSL_get_error(ssl, SSL_do_handshake(ssl));
  if (handshake.result == SSL_ERROR_NONE || handshake.result == SSL_ERROR_WANT_READ ||
      handshake.result == SSL_ERROR_WANT_WRITE)
    return;
  // Load balancers and probes open a connection and close it without a byte.
  const bool is_probe = handshake.host.empty() && BIO_number_read(SSL_get_rbio(ssl)) == 0;
  if (!is_probe) handshake.problem = WhyHandshakeFailed(ssl);
}

void Handshaker::OnStep(const HandshakePtr& handshake) {
  handshake->working = false;
  if (handshake->result == SSL_ERROR_NONE && handshake->context != context_()) {
    handshake->newer = context_();
    return Work(handshake);
  }
  if (handshake->result != SSL_ERROR_WANT_READ && handshake->result != SSL_ERROR_WANT_WRITE) {
    End(handshake, handshake->problem);
    return StartQueued();
  }
  const bool has_answered = BIO_number_written(SSL_get_wbio(handshake->ssl.get())) > 0;
  // A byte now and then must not keep the place, so only the first wait of each phase sets the time.
  const Clock::time_point stalls_at = Clock::now() + (has_answered ? kAnswerPatience : kHelloPatience);
  if (std::exchange(handshake->has_answered, has_answered) != has_answered ||
      stalls_at < handshake->stalls_at) {
    handshake->stalls_at = stalls_at;
  }
  handshake->socket.async_wait(
      handshake->result == SSL_ERROR_WANT_READ ? Tcp::socket::wait_read : Tcp::socket::wait_write,
      lifetime_.Guard([this, handshake](const boost::system::error_code&) {
        if (handshake->done != nullptr) Work(handshake);
      }));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the argument can be an element of the lists.
void Handshaker::End(HandshakePtr handshake, const std::string& problem) {
  open_.erase(handshake->in_open);
  if (handshake->list != nullptr) handshake->list->erase(handshake->in_list);
  if (handshake->result != SSL_ERROR_NONE) handshake->ssl.reset();
  std::exchange(handshake->done, nullptr)(std::move(handshake->socket), std::move(handshake->ssl), problem);
}

void Handshaker::Sweep() {
  const Clock::time_point now = Clock::now();
  std::vector<HandshakePtr> late;
  for (auto next = open_.begin(); next != open_.end() && (*next)->deadline <= now; ++next) {
    if (!(*next)->working) late.push_back(*next);
  }
  for (const HandshakePtr& handshake : late) End(handshake, "the handshake did not finish in time");
  late.clear();
  for (auto next = running_.begin(); next != running_.end() && late.size() < queued_.size(); ++next) {
    if (!(*next)->working && (*next)->stalls_at <= now) late.push_back(*next);
  }
  for (const HandshakePtr& handshake : late)
    End(handshake, "the handshake stalled while others were waiting");
  StartQueued();

  sweeps_ = !open_.empty();
  if (!sweeps_) return;
  sweep_timer_.expires_after(kSweepInterval);
  sweep_timer_.async_wait(lifetime_.Guard([this](const boost::system::error_code&) { Sweep(); }));
}

}  // namespace cairn::wire
