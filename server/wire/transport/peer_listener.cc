#include "server/wire/transport/peer_listener.h"

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_id.h"
#include "common/listen_backlog.h"

namespace cairn::server {
namespace {

using boost::asio::ip::tcp;

constexpr absl::Duration kAcceptPause = absl::Milliseconds(100);
// A stray calls again within a few seconds.
constexpr absl::Duration kStrayTime = absl::Seconds(15);
constexpr size_t kMostStrays = 32;

}  // namespace

absl::StatusOr<uint16_t> PeerListener::Listen(const Url& url, bool v6_only, bool allows_plain) {
  boost::system::error_code error;
  const std::string host = url.host == "localhost" ? "127.0.0.1" : url.host;
  const auto address = boost::asio::ip::make_address(host, error);
  if (error)
    return absl::InvalidArgumentError(absl::StrCat("cannot listen on ", url.ToString(), ": not an address"));
  return ListenOn(tcp::endpoint(address, url.port), url, v6_only, allows_plain);
}

absl::StatusOr<uint16_t> PeerListener::ListenOn(const tcp::endpoint& endpoint, const Url& url, bool v6_only,
                                                bool allows_plain) {
  auto address = std::make_unique<Address>(context_.loop.io());
  if (url.tls) address->tls = {context_.options.tls, allows_plain};
  Acceptor& acceptor = address->acceptor;
  boost::system::error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(Acceptor::reuse_address(true), error);
  if (!error && endpoint.address().is_v6()) acceptor.set_option(boost::asio::ip::v6_only(v6_only), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(kListenBacklog, error);
  if (error == boost::asio::error::address_in_use) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen for peers on ", url.ToString(),
                     ": the address is in use, perhaps by another cairnd or etcd: stop that one, or choose "
                     "another --listen-peer-urls"));
  }
  if (error) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen for peers on ", url.ToString(), ": ", error.message(),
                     ": check --listen-peer-urls against the addresses of this machine"));
  }
  addresses_.push_back(std::move(address));
  return acceptor.local_endpoint().port();
}

void PeerListener::Start(OnMember on_member, DescribeMembers describe_members) {
  on_member_ = std::move(on_member);
  describe_members_ = std::move(describe_members);
  for (const auto& address : addresses_) Accept(*address);
}

void PeerListener::Stop() {
  stopped_ = true;
  boost::system::error_code ignored;
  for (const auto& address : addresses_) {
    address->acceptor.close(ignored);
    address->pause.reset();
  }
  for (Stranger& stranger : strangers_) stranger.connection->Close();
  strangers_.clear();
}

void PeerListener::Accept(Address& address) {
  address.acceptor.async_accept(
      [self = shared_from_this(), &address](const boost::system::error_code& error, tcp::socket socket) {
        if (self->stopped_) return;
        if (!error) {
          if (address.tls.endpoint != nullptr) {
            address.tls.endpoint->Accept(std::move(socket), address.tls.allows_plain,
                                         [self](wire::Socket accepted) {
                                           if (!self->stopped_) self->Welcome(std::move(accepted));
                                         });
          } else {
            self->Welcome(std::move(socket));
          }
          return self->Accept(address);
        }
        // Out of file descriptors, most often: trying again at once would spin.
        self->context_.log.Warn("cannot accept a peer connection, pausing", {{"reason", error.message()}});
        address.pause = self->context_.loop.After(
            kAcceptPause, [listener = self.get(), &address] { listener->Accept(address); });
      });
}

bool PeerListener::ChecksHosts(const wire::Socket& socket) const {
  return socket.is_tls() && context_.options.verify_peer_hosts;
}

PeerBook::Urls PeerListener::NamedUrls(const internal::Hello& hello, const wire::Socket& socket) const {
  PeerBook::Urls named;
  for (const std::string& text : hello.peer_urls()) {
    const absl::StatusOr<Url> url = ParseUrl(text);
    if (!url.ok() || (ChecksHosts(socket) && !socket.CertificateAllowsHost(url->host))) continue;
    // During a move to TLS, a caller still advertises http, and its port serves both schemes. Afterwards, a
    // forgotten http URL must not take the link off TLS.
    const bool is_weaker = socket.is_tls() && !url->tls;
    if (is_weaker) named.push_back(Url{url->host, url->port, /*tls=*/true}.ToString());
    if (!is_weaker || context_.book.ListsPlainUrls()) named.push_back(url->ToString());
  }
  return named;
}

// etcd looks up the caller's address in reverse DNS. This check also works behind NAT and without DNS.
bool PeerListener::CertificateFits(raft::NodeId member, const PeerBook::Urls& named,
                                   const wire::Socket& socket) const {
  return !ChecksHosts(socket) ||
         context_.book.CertificateFits(member, named, [&socket](const std::string& text) {
           const absl::StatusOr<Url> url = ParseUrl(text);
           return url.ok() && socket.CertificateAllowsHost(url->host);
         });
}

void PeerListener::Welcome(wire::Socket socket) {
  if (strangers_.size() >= context_.options.max_strangers) {
    Drop(strangers_.begin(), "too many connections that have not said hello; this one is the oldest");
  }
  const auto stranger = strangers_.insert(strangers_.end(), Stranger{});
  stranger->connection =
      std::make_shared<PeerConnection>(std::move(socket), context_.options.unanswered_limit);
  stranger->time_limit = context_.loop.After(context_.options.handshake_timeout,
                                             [this, stranger] { Drop(stranger, "no hello in time"); });
  stranger->connection->Start([this, stranger](const Frame& frame) { OnFirstFrame(stranger, frame); },
                              [this, stranger](const std::string& reason) { Drop(stranger, reason); });
}

void PeerListener::OnFirstFrame(StrangerList::iterator stranger, const Frame& frame) {
  if (!stranger->answered && frame.type == FrameType::kMemberQuery) return OnMemberQuery(stranger, frame);
  if (!stranger->answered && frame.type == FrameType::kSetQuery) return OnSetQuery(stranger, frame);
  OnHello(stranger, frame);
}

void PeerListener::OnSetQuery(StrangerList::iterator stranger, const Frame& frame) {
  internal::SetQuery query;
  const wire::Socket& socket = stranger->connection->socket();
  if (answer_set_ == nullptr)
    return Drop(stranger, "the caller has --member-set-size, and this member does not");
  if (!socket.is_tls() || !query.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size())))
    return Drop(stranger, "a question of a member set without TLS, or a malformed one");
  const std::string host = ParseUrl(query.join().peer_url()).value_or(Url()).host;
  const bool is_impostor =
      query.has_join() && context_.options.verify_peer_hosts && !socket.CertificateAllowsHost(host);
  if (is_impostor) {
    query.clear_join();
    Refused(PeerRefusal::kMismatch, stranger->connection->remote(),
            "its certificate does not name the host as which it asks to join");
  }
  if (const absl::StatusOr<Url> url = ParseUrl(query.stray_url()); url.ok()) NoteStray(url->ToString());
  internal::SetAnswer answer = answer_set_(query);
  if (is_impostor) answer.set_join_problem(absl::StrCat("the peer certificate does not name ", host));
  AppendFrame(FrameType::kSetAnswer, answer, stranger->connection->outgoing());
  stranger->connection->Flush();
  stranger->answered = true;
}

void PeerListener::OnMemberQuery(StrangerList::iterator stranger, const Frame& frame) {
  internal::MemberQuery query;
  if (!query.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size()))) {
    return Drop(stranger, "a question that is none");
  }
  internal::MemberAnswer answer;
  if (query.protocol_version() == kPeerProtocolVersion) {
    answer = describe_members_();
  } else {
    answer.set_refused(absl::StrCat("peer protocol version ", query.protocol_version(),
                                    ", this member speaks ", kPeerProtocolVersion,
                                    ": run the same release of cairnd on all members"));
  }
  AppendMemberAnswer(answer, stranger->connection->outgoing());
  stranger->connection->Flush();
  stranger->answered = true;
}

void PeerListener::OnHello(StrangerList::iterator stranger, const Frame& frame) {
  internal::Hello hello;
  if (stranger->answered || frame.type != FrameType::kHello ||
      !hello.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size()))) {
    return Drop(stranger, "something else than a hello");
  }
  const raft::NodeId member(hello.member_id());
  PeerConnection& connection = *stranger->connection;
  absl::Status checked = context_.handshake.Check(hello);
  PeerBook::Urls named = NamedUrls(hello, connection.socket());
  if (checked.ok() && !CertificateFits(member, named, connection.socket())) {
    checked = absl::FailedPreconditionError(
        absl::StrCat("the certificate of member ", FormatId(member.value()),
                     " does not name the host of any of its peer URLs: "
                     "issue a certificate for that host, or set --peer-skip-client-san-verification"));
  }
  if (!checked.ok()) {
    const PeerRefusal kind = context_.handshake.KindOf(hello, checked);
    if (kind == PeerRefusal::kWrongCluster && !named.empty()) NoteStray(named.back());
    Refused(kind, connection.remote(), std::string(checked.message()));
    AppendHello(context_.handshake.Refusal(member, checked), connection.outgoing());
    connection.Flush();
    stranger->answered = true;
    return;
  }
  for (const std::string& url : named) strays_.erase(url);
  AppendHello(context_.handshake.HelloTo(member), connection.outgoing());
  connection.Flush();
  std::shared_ptr<PeerConnection> accepted = std::move(stranger->connection);
  strangers_.erase(stranger);
  on_member_(hello, std::move(named), std::move(accepted));
}

void PeerListener::Drop(StrangerList::iterator stranger, const std::string& reason) {
  if (!stranger->answered) Refused(PeerRefusal::kNoHello, stranger->connection->remote(), reason);
  stranger->connection->Close();
  strangers_.erase(stranger);
}

void PeerListener::NoteStray(const std::string& url) {
  const absl::Duration now = context_.loop.Now();
  std::erase_if(strays_, [now](const auto& each) { return now - each.second > kStrayTime; });
  if (strays_.size() < kMostStrays || strays_.contains(url)) strays_[url] = now;
}

std::vector<std::string> PeerListener::Strays() const {
  std::vector<std::string> urls;
  for (const auto& [url, time] : strays_) {
    if (context_.loop.Now() - time <= kStrayTime) urls.push_back(url);
  }
  return urls;
}

void PeerListener::Refused(PeerRefusal kind, const std::string& remote, const std::string& reason) {
  ++refused_[static_cast<size_t>(kind)];
  if (!log_limiter_.Allow(context_.loop.Now(), reason)) return;
  context_.log.Warn("peer connection refused",
                    {{"remote", remote}, {"reason", reason}, {"not_logged", log_limiter_.TakeSuppressed()}});
}

}  // namespace cairn::server
