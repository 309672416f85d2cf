#include "common/dns/dns_server.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <list>
#include <utility>
#include <vector>

#include "boost/asio/buffer.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/read.hpp"
#include "boost/asio/write.hpp"
#include "common/dns/rate_limit.h"
#include "common/timer_queue.h"

namespace cairn::server {
namespace {

using boost::asio::ip::tcp;
using boost::asio::ip::udp;
using ErrorCode = boost::system::error_code;

constexpr size_t kPacketsAtOnce = 32;
constexpr size_t kRoundsInTurn = 4;
// A query has a name of at most 255 bytes and little besides.
constexpr size_t kMaxQueryBytes = 1500;
constexpr int kReceiveBufferBytes = 1 << 20;
// A query waits for the lookup of a host name. Its pauses double, and take about two seconds together.
constexpr std::chrono::milliseconds kFirstHostPause{2};
constexpr std::chrono::milliseconds kLastHostPause{1024};
constexpr size_t kMostWaitingQueries = 256;

// Room for the address that a query was sent to.
struct alignas(cmsghdr) AddressControl {
  std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> bytes;
};

// Queries then come with that address.
ErrorCode ReceiveAddresses(udp::socket& socket, bool is_v6) {
  const int on = 1;
  const int failed = is_v6
                         ? setsockopt(socket.native_handle(), IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof(on))
                         : setsockopt(socket.native_handle(), IPPROTO_IP, IP_PKTINFO, &on, sizeof(on));
  return failed == 0 ? ErrorCode() : ErrorCode(errno, boost::system::system_category());
}

// Clients take an answer only from the address that they asked. The route chooses the interface, unless the
// address is link-local and means nothing without its own.
void AnswerFromAddressAsked(const msghdr& query, msghdr* reply) {
  cmsghdr* const control = CMSG_FIRSTHDR(&query);
  if (control == nullptr) return;
  if (control->cmsg_level == IPPROTO_IPV6) {
    auto* const info = reinterpret_cast<in6_pktinfo*>(CMSG_DATA(control));
    if (!IN6_IS_ADDR_LINKLOCAL(&info->ipi6_addr)) info->ipi6_ifindex = 0;
  } else {
    reinterpret_cast<in_pktinfo*>(CMSG_DATA(control))->ipi_ifindex = 0;
  }
  reply->msg_control = query.msg_control;
  reply->msg_controllen = query.msg_controllen;
}

absl::Duration Now() { return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

struct DnsServer::Core : std::enable_shared_from_this<Core> {
  Core(boost::asio::io_context& loop, const DnsServerOptions& options, DnsResponder& responder)
      : loop(loop),
        options(options),
        responder(responder),
        limit(options.answers_per_second, options.max_networks),
        timers(std::make_shared<TimerQueue>(loop)) {}

  bool MayWait() const { return waiting < kMostWaitingQueries; }
  void RespondLater(std::string message, DnsTransport transport, std::function<void(std::string_view)> send,
                    std::chrono::milliseconds pause = kFirstHostPause) {
    ++waiting;
    const auto timer = std::make_shared<boost::asio::steady_timer>(loop, pause);
    timer->async_wait([self = shared_from_this(), timer, message = std::move(message), transport,
                       send = std::move(send), pause](const ErrorCode&) {
      --self->waiting;
      if (self->stopped) return;
      const std::string_view answer = self->responder.Respond(message, transport, pause < kLastHostPause);
      self->responder.waits() ? self->RespondLater(message, transport, send, 2 * pause) : send(answer);
    });
  }

  boost::asio::io_context& loop;
  const DnsServerOptions options;
  DnsResponder& responder;
  DnsRateLimit limit;
  const std::shared_ptr<TimerQueue> timers;
  std::vector<std::shared_ptr<UdpSocket>> sockets;
  std::list<std::shared_ptr<TcpConnection>> connections;  // quiet for longest first
  DnsServerStats stats;
  size_t waiting = 0;
  bool stopped = false;
};

class DnsServer::UdpSocket : public std::enable_shared_from_this<UdpSocket> {
 public:
  UdpSocket(std::shared_ptr<Core> core, udp::socket socket)
      : core_(std::move(core)), socket_(std::move(socket)) {
    for (size_t i = 0; i < kPacketsAtOnce; ++i) {
      received_parts_[i] = {received_[i].data(), received_[i].size()};
      sent_parts_[i] = {};
    }
  }

  void Wait() {
    socket_.async_wait(udp::socket::wait_read, [self = shared_from_this()](const ErrorCode& error) {
      if (error || self->core_->stopped) return;
      self->Serve();
    });
  }

  void Close() {
    ErrorCode ignored;
    socket_.close(ignored);
  }

 private:
  void Serve() {
    for (size_t round = 0; round < kRoundsInTurn; ++round) {
      if (!ServeSome()) return Wait();
    }
    boost::asio::post(core_->loop, [self = shared_from_this()] {
      if (!self->core_->stopped) self->Serve();
    });
  }

  // False: there may be no more just now.
  bool ServeSome() {
    for (size_t i = 0; i < kPacketsAtOnce; ++i) {
      msghdr& header = received_headers_[i].msg_hdr;
      header = {};
      header.msg_name = sources_[i].data();
      header.msg_namelen = static_cast<socklen_t>(sources_[i].capacity());
      header.msg_iov = &received_parts_[i];
      header.msg_iovlen = 1;
      header.msg_control = controls_[i].bytes.data();
      header.msg_controllen = controls_[i].bytes.size();
    }
    const int got = recvmmsg(socket_.native_handle(), received_headers_.data(), kPacketsAtOnce, MSG_DONTWAIT,
                             /*timeout=*/nullptr);
    if (got <= 0) return false;
    core_->stats.udp_packets += static_cast<uint64_t>(got);
    const absl::Duration now = Now();
    size_t answers = 0;
    for (size_t i = 0; i < static_cast<size_t>(got); ++i) {
      const msghdr& header = received_headers_[i].msg_hdr;
      if ((header.msg_flags & MSG_TRUNC) != 0) continue;  // longer than any query
      sources_[i].resize(header.msg_namelen);
      const std::string_view answer = AnswerTo(i, now);
      if (core_->options.on_query) core_->options.on_query(sources_[i].address(), answer.size());
      if (answer.empty()) continue;
      sent_[answers].assign(answer);
      sent_parts_[answers] = {sent_[answers].data(), sent_[answers].size()};
      msghdr& reply = sent_headers_[answers].msg_hdr;
      reply = {};
      reply.msg_name = sources_[i].data();
      reply.msg_namelen = header.msg_namelen;
      reply.msg_iov = &sent_parts_[answers];
      reply.msg_iovlen = 1;
      AnswerFromAddressAsked(header, &reply);
      ++answers;
    }
    Send(answers);
    return got == static_cast<int>(kPacketsAtOnce);
  }

  std::string_view AnswerTo(size_t i, absl::Duration now) {
    const std::string_view message(received_[i].data(), received_headers_[i].msg_len);
    switch (core_->limit.Judge(sources_[i].address(), now)) {
      case DnsRateLimit::Verdict::kAnswer: {
        const std::string_view answer =
            core_->responder.Respond(message, DnsTransport::kUdp, core_->MayWait());
        if (core_->responder.waits()) AnswerLater(i, message);
        core_->limit.ChargeLastAnswer(answer.size());
        return answer;
      }
      case DnsRateLimit::Verdict::kTruncate:
        ++core_->stats.udp_truncated;
        return core_->responder.RespondTruncated(message);
      case DnsRateLimit::Verdict::kDrop:
        ++core_->stats.udp_dropped;
        break;
    }
    return {};
  }

  void AnswerLater(size_t i, std::string_view message) {
    auto send = [self = shared_from_this(), source = sources_[i], control = controls_[i],
                 query = received_headers_[i].msg_hdr](std::string_view answer) mutable {
      std::string bytes(answer);
      iovec part = {bytes.data(), bytes.size()};
      msghdr reply = {};
      reply.msg_name = source.data();
      reply.msg_namelen = query.msg_namelen;
      reply.msg_iov = &part;
      reply.msg_iovlen = 1;
      query.msg_control = control.bytes.data();
      AnswerFromAddressAsked(query, &reply);
      sendmsg(self->socket_.native_handle(), &reply, MSG_DONTWAIT);
    };
    core_->RespondLater(std::string(message), DnsTransport::kUdp, std::move(send));
  }

  // What the socket does not take is lost, as on the way. One that cannot be sent does not hold up the
  // others.
  void Send(size_t answers) {
    size_t sent = 0;
    while (sent < answers) {
      const int taken = sendmmsg(socket_.native_handle(), sent_headers_.data() + sent,
                                 static_cast<unsigned>(answers - sent), MSG_DONTWAIT);
      if (taken < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return;
      sent += taken > 0 ? static_cast<size_t>(taken) : 1;
    }
  }

  const std::shared_ptr<Core> core_;
  udp::socket socket_;
  std::array<std::array<char, kMaxQueryBytes>, kPacketsAtOnce> received_;
  std::array<udp::endpoint, kPacketsAtOnce> sources_;
  std::array<AddressControl, kPacketsAtOnce> controls_;
  std::array<iovec, kPacketsAtOnce> received_parts_;
  std::array<mmsghdr, kPacketsAtOnce> received_headers_;
  std::array<std::string, kPacketsAtOnce> sent_;
  std::array<iovec, kPacketsAtOnce> sent_parts_;
  std::array<mmsghdr, kPacketsAtOnce> sent_headers_;
};

// One query after the other; a client may send the next before it has the answer.
class DnsServer::TcpConnection final : public std::enable_shared_from_this<TcpConnection>,
                                       private TimerEntry {
 public:
  TcpConnection(std::shared_ptr<Core> core, tcp::socket socket)
      : core_(std::move(core)), socket_(std::move(socket)) {}

  void Start(std::list<std::shared_ptr<TcpConnection>>::iterator place) {
    place_ = place;
    ReadLength();
  }

  void Close() {
    if (std::exchange(closed_, true)) return;
    core_->timers->Cancel(*this);
    ErrorCode ignored;
    socket_.close(ignored);
    core_->connections.erase(place_);  // may hold the last reference: nothing after this
  }

 private:
  void OnTimer() override { Close(); }

  void ReadLength() {
    core_->timers->Set(
        *this, std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(core_->options.idle_timeout));
    boost::asio::async_read(socket_, boost::asio::buffer(length_),
                            [self = shared_from_this()](const ErrorCode& error, size_t) {
                              if (self->closed_) return;
                              if (error) return self->Close();
                              self->ReadMessage();
                            });
  }

  void ReadMessage() {
    const size_t length = static_cast<size_t>(length_[0]) << 8 | length_[1];
    if (length < kDnsHeaderBytes || length > kMaxQueryBytes) return Close();
    message_.resize(length);
    boost::asio::async_read(socket_, boost::asio::buffer(message_),
                            [self = shared_from_this()](const ErrorCode& error, size_t) {
                              if (self->closed_) return;
                              if (error) return self->Close();
                              self->Answer();
                            });
  }

  void Answer() {
    core_->connections.splice(core_->connections.end(), core_->connections, place_);
    ++core_->stats.tcp_queries;
    const std::string_view answer = core_->responder.Respond(message_, DnsTransport::kTcp, core_->MayWait());
    if (!core_->responder.waits()) return Send(answer);
    core_->RespondLater(message_, DnsTransport::kTcp, [self = shared_from_this()](std::string_view later) {
      if (!self->closed_) self->Send(later);
    });
  }

  void Send(std::string_view answer) {
    ErrorCode ignored;
    if (core_->options.on_query)
      core_->options.on_query(socket_.remote_endpoint(ignored).address(), answer.size());
    if (answer.empty()) return Close();
    answer_.clear();
    answer_.push_back(static_cast<char>(answer.size() >> 8));
    answer_.push_back(static_cast<char>(answer.size() & 0xff));
    answer_ += answer;
    boost::asio::async_write(socket_, boost::asio::buffer(answer_),
                             [self = shared_from_this()](const ErrorCode& error, size_t) {
                               if (self->closed_) return;
                               if (error) return self->Close();
                               self->ReadLength();
                             });
  }

  const std::shared_ptr<Core> core_;
  tcp::socket socket_;
  std::list<std::shared_ptr<TcpConnection>>::iterator place_;
  std::array<uint8_t, 2> length_{};
  std::string message_;
  std::string answer_;
  bool closed_ = false;
};

DnsServer::DnsServer(boost::asio::io_context& loop, const DnsServerOptions& options, DnsResponder& responder)
    : core_(std::make_shared<Core>(loop, options, responder)) {}

DnsServer::~DnsServer() { Stop(); }

absl::Status DnsServer::ServeUdp(udp::socket socket) {
  ErrorCode error;
  const bool is_v6 = socket.local_endpoint(error).address().is_v6();
  if (!error) error = ReceiveAddresses(socket, is_v6);
  if (error) return absl::UnavailableError("UDP: " + error.message());
  socket.set_option(udp::socket::receive_buffer_size(kReceiveBufferBytes), error);  // as much as there is
  core_->sockets.push_back(std::make_shared<UdpSocket>(core_, std::move(socket)));
  core_->sockets.back()->Wait();
  return absl::OkStatus();
}

void DnsServer::ServeTcp(tcp::socket socket) {
  auto& connections = core_->connections;
  if (connections.size() >= core_->options.max_connections) connections.front()->Close();
  auto connection = std::make_shared<TcpConnection>(core_, std::move(socket));
  connection->Start(connections.insert(connections.end(), connection));
}

void DnsServer::Stop() {
  if (std::exchange(core_->stopped, true)) return;
  for (const auto& socket : core_->sockets) socket->Close();
  while (!core_->connections.empty()) core_->connections.front()->Close();
  core_->timers->Stop();
  core_->sockets.clear();  // they hold the core
}

DnsServerStats DnsServer::stats() const {
  DnsServerStats stats = core_->stats;
  stats.tcp_connections = core_->connections.size();
  return stats;
}

}  // namespace cairn::server
