#include "server/wire/transport/member_inquiry.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/wire/transport/peer_connection.h"
#include "server/wire/transport/peer_tls.h"

namespace cairn::server {
namespace {

constexpr const char* kNoAnswerFrame =
    "something else than an answer: not a cairn member, or of another version";

absl::Status InquiryError(const Url& url, const std::string& reason) {
  return absl::UnavailableError(absl::StrCat(url.ToString(), ": ", reason));
}

template <typename Answer>
absl::StatusOr<Answer> ParseInquiryAnswer(const Url& url, const absl::StatusOr<std::string>& body) {
  if (!body.ok()) return body.status();
  Answer answer;
  if (!answer.ParseFromString(*body)) return InquiryError(url, kNoAnswerFrame);
  return answer;
}

}  // namespace

class MemberInquiry::Call : public std::enable_shared_from_this<Call> {
 public:
  using Done = std::function<void(const absl::StatusOr<std::string>& body)>;

  Call(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round, Done done)
      : loop_(loop),
        options_(options),
        url_(url),
        round_(round),
        done_(std::move(done)),
        names_(std::make_unique<NameLookups>(loop.io(), /*threads=*/1, options.resolve)),
        socket_(loop.io()) {}

  void Start(FrameType type, const google::protobuf::MessageLite& query, FrameType answer_type) {
    AppendFrame(type, query, &query_);
    answer_type_ = answer_type;
    // Every fourth round is patient: a resolver asks its second name server only after 5 s, and a busy member
    // shakes hands slowly. The other rounds get past a dead member soon.
    Allow(round_ % 4 == 3 ? 3 * options_.handshake_timeout : options_.handshake_timeout);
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

  void Allow(absl::Duration limit) {
    timer_ = loop_.After(
        limit, [this, limit] { Fail(absl::StrCat("no answer within ", absl::FormatDuration(limit))); });
  }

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
    connection_->outgoing()->append(query_);
    connection_->Start([this](const Frame& frame) { OnFrame(frame); },
                       [this](const std::string& reason) { Fail(reason); });
    connection_->Flush();
  }

  void OnFrame(const Frame& frame) {
    if (frame.type != answer_type_) return Fail(kNoAnswerFrame);
    Finish(std::string(frame.body));
  }

  void Fail(const std::string& reason) { Finish(InquiryError(url_, reason)); }

  void Finish(const absl::StatusOr<std::string>& result) {
    const auto self = shared_from_this();  // `done` may drop the inquiry
    Done done = std::move(done_);
    End();
    done(result);
  }

  AsioLoop& loop_;
  const TransportOptions options_;
  const Url url_;
  const size_t round_;
  std::string query_;  // a whole frame
  FrameType answer_type_ = FrameType::kMemberAnswer;
  Done done_;
  std::unique_ptr<NameLookups> names_;
  Tcp::socket socket_;
  std::shared_ptr<PeerConnection> connection_;
  std::unique_ptr<Timer> timer_;
  bool ended_ = false;
};

MemberInquiry::MemberInquiry(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round,
                             Done done)
    : call_(std::make_shared<Call>(loop, options, url, round,
                                   [url, done = std::move(done)](const absl::StatusOr<std::string>& body) {
                                     absl::StatusOr<internal::MemberAnswer> answer =
                                         ParseInquiryAnswer<internal::MemberAnswer>(url, body);
                                     if (answer.ok() && !answer->refused().empty())
                                       answer = InquiryError(url, answer->refused());
                                     done(std::move(answer));
                                   })) {
  internal::MemberQuery query;
  query.set_protocol_version(kPeerProtocolVersion);
  call_->Start(FrameType::kMemberQuery, query, FrameType::kMemberAnswer);
}

MemberInquiry::MemberInquiry(AsioLoop& loop, const TransportOptions& options, const Url& url, size_t round,
                             const internal::SetQuery& query, SetDone done)
    : call_(std::make_shared<Call>(loop, options, url, round,
                                   [url, done = std::move(done)](const absl::StatusOr<std::string>& body) {
                                     done(ParseInquiryAnswer<internal::SetAnswer>(url, body));
                                   })) {
  call_->Start(FrameType::kSetQuery, query, FrameType::kSetAnswer);
}

MemberInquiry::~MemberInquiry() { call_->End(); }

}  // namespace cairn::server
