#include "server/wire/transport/member_inquiry.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/wire/transport/peer_connection.h"
#include "server/wire/transport/peer_tls.h"

namespace cairn::server {

class MemberInquiry::Call : public std::enable_shared_from_this<Call> {
 public:
  Call(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round, Done done)
      : loop_(loop),
        options_(options),
        url_(url),
        round_(round),
        done_(std::move(done)),
        names_(std::make_unique<NameLookups>(loop.io(), /*threads=*/1, options.resolve)),
        socket_(loop.io()) {}

  void Start() {
    timer_ = loop_.After(options_.handshake_timeout, [this] {
      Fail(absl::StrCat("no answer within ", absl::FormatDuration(options_.handshake_timeout)));
    });
    names_->Begin(
        url_.host, std::to_string(url_.port),
        [weak = weak_from_this()](boost::system::error_code error, const NameLookups::Found& found) {
          const std::shared_ptr<Call> self = weak.lock();
          if (self == nullptr || self->ended_) return;
          if (error) return self->Fail("cannot look up the name: " + error.message());
          self->Connect(found);
        });
  }

  void End() {
    ended_ = true;
    timer_.reset();
    names_.reset();
    boost::system::error_code ignored;
    socket_.close(ignored);
    if (connection_ != nullptr) connection_->Close();
    connection_.reset();
    done_ = nullptr;
  }

 private:
  using Tcp = boost::asio::ip::tcp;

  void Connect(const NameLookups::Found& results) {
    boost::asio::async_connect(
        socket_, NameLookups::AddressesIn(results, round_),
        [self = shared_from_this()](const boost::system::error_code& error, const Tcp::endpoint&) {
          if (self->ended_) return;
          if (error) return self->Fail(error.message());
          SecureForUrl(self->options_, self->url_, std::move(self->socket_),
                       [self](absl::StatusOr<wire::Socket> secured) {
                         if (self->ended_) return;
                         if (!secured.ok()) return self->Fail(std::string(secured.status().message()));
                         self->Ask(*std::move(secured));
                       });
        });
  }

  void Ask(wire::Socket socket) {
    connection_ = std::make_shared<PeerConnection>(std::move(socket), options_.unanswered_limit);
    connection_->AllowFrames(kMaxMemberAnswerBytes);
    internal::MemberQuery query;
    query.set_protocol_version(kPeerProtocolVersion);
    AppendMemberQuery(query, connection_->outgoing());
    connection_->Start([this](const Frame& frame) { OnFrame(frame); },
                       [this](const std::string& reason) { Fail(reason); });
    connection_->Flush();
  }

  void OnFrame(const Frame& frame) {
    internal::MemberAnswer answer;
    if (frame.type != FrameType::kMemberAnswer ||
        !answer.ParseFromArray(frame.body.data(), static_cast<int>(frame.body.size()))) {
      return Fail("something else than an answer: not a cairn member, or of another version");
    }
    if (!answer.refused().empty()) return Fail(answer.refused());
    Finish(std::move(answer));
  }

  void Fail(const std::string& reason) {
    Finish(absl::UnavailableError(absl::StrCat(url_.ToString(), ": ", reason)));
  }

  void Finish(absl::StatusOr<internal::MemberAnswer> result) {
    const auto self = shared_from_this();  // `done` may drop the inquiry
    Done done = std::move(done_);
    End();
    done(std::move(result));
  }

  AsioLoop& loop_;
  const TransportOptions options_;
  const Url url_;
  const size_t round_;
  Done done_;
  std::unique_ptr<NameLookups> names_;
  Tcp::socket socket_;
  std::shared_ptr<PeerConnection> connection_;
  std::unique_ptr<Timer> timer_;
  bool ended_ = false;
};

MemberInquiry::MemberInquiry(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round,
                             Done done)
    : call_(std::make_shared<Call>(loop, options, url, round, std::move(done))) {
  call_->Start();
}

MemberInquiry::~MemberInquiry() { call_->End(); }

}  // namespace cairn::server
