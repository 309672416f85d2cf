#include "server/services/webhook/poster.h"

#include <openssl/hmac.h>

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/check.h"
#include "common/http/client_tls.h"
#include "common/http/request_text.h"
#include "common/http/request_thread.h"
#include "common/json_writer.h"
#include "common/message_text.h"
#include "google/protobuf/util/json_util.h"
#include "server/services/events/event_text.h"

namespace cairn::server {
namespace {

// The leader shares its progress after each batch, so this bounds what the next leader repeats.
constexpr std::chrono::seconds kLongestBatch(1);
constexpr size_t kMostReceiverAnswerBytes = 1 << 20;

// The event is no part of the top level, because chats give their own meaning to names such as `type`.
std::string BodyOfPost(v1::Event event) {
  std::string body = R"({"text":)";
  AppendJsonString(SentenceOf(event, QuoteForChat), &body);
  event.set_text(SentenceOf(event, QuotePlainly));
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  std::string json;
  CAIRN_CHECK(google::protobuf::util::MessageToJsonString(event, &json, options).ok())
      << "an event has no JSON form";
  return absl::StrCat(body, R"(,"event":)", json, "}");
}

std::string SignatureOfPost(const Secret& key, const std::string& content) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  CAIRN_CHECK(HMAC(EVP_sha256(), key.Reveal().data(), static_cast<int>(key.Reveal().size()),
                   reinterpret_cast<const unsigned char*>(content.data()), content.size(), digest.data(),
                   &size) != nullptr);
  return "v1," + absl::Base64Escape({reinterpret_cast<const char*>(digest.data()), size});
}

std::string RequestOfPost(const Receiver& receiver, const JournalRecord& record) {
  const v1::Event event = EventOfRecord(record);
  const std::string body = BodyOfPost(event);
  const int64_t now_s = absl::ToUnixSeconds(absl::Now());
  std::string headers = absl::StrCat("webhook-id: ", event.id(), "\r\nwebhook-timestamp: ", now_s, "\r\n");
  if (!receiver.key.empty())
    absl::StrAppend(&headers, "webhook-signature: ",
                    SignatureOfPost(receiver.key, absl::StrCat(event.id(), ".", now_s, ".", body)), "\r\n");
  if (!receiver.url.credentials.empty())
    absl::StrAppend(&headers, "Authorization: Basic ", absl::Base64Escape(receiver.url.credentials), "\r\n");
  return RequestText("POST", receiver.url, std::move(headers), "application/json", body, /*keeps_open=*/true);
}

// The answer's own words may quote the URL, which is a secret.
void NoteRefusedPost(const HttpAnswer& answer, Poster::Outcome* outcome) {
  outcome->problem = absl::StrCat("it answers HTTP ", answer.status,
                                  answer.status / 100 == 3 ? ", and cairn follows no redirect" : "");
  outcome->limits_rate = answer.status == 429;
  const auto header = answer.headers.find("Retry-After");
  if (uint32_t seconds = 0; header != answer.headers.end() && absl::SimpleAtoi(header->second, &seconds))
    outcome->retry_after = absl::Seconds(seconds);
}

}  // namespace

class Poster::Worker {
 public:
  void Start(Batch batch, absl::AnyInvocable<void(absl::StatusOr<Outcome>)> done) {
    thread_.Run(PostAll(std::move(batch)), std::move(done));
  }

 private:
  std::shared_ptr<boost::asio::ssl::context> TlsFor(const Receiver& receiver) {
    if (!receiver.url.tls) return nullptr;
    auto& [authorities, tls] = contexts_[receiver.name];
    if (tls == nullptr || authorities != receiver.authorities) {
      authorities = receiver.authorities;
      tls = std::make_shared<boost::asio::ssl::context>(ClientTls(/*verifies=*/true, authorities));
      SSL_CTX_set_min_proto_version(tls->native_handle(), TLS1_2_VERSION);
    }
    return tls;
  }

  boost::asio::awaitable<absl::StatusOr<Outcome>> PostAll(Batch batch) {
    const Receiver& receiver = *batch.receiver;
    const absl::StatusOr<std::optional<CheckUrl>> proxy = ProxyOfMember(proxies_, receiver.url);
    if (!proxy.ok()) co_return proxy.status();
    const std::shared_ptr<boost::asio::ssl::context> tls = TlsFor(receiver);
    const ClientConnection::Route route{
        .url = {receiver.url.host, receiver.url.port, receiver.url.tls}, .tls = tls.get(), .proxy = *proxy};
    const auto end = std::chrono::steady_clock::now() + kLongestBatch;
    Outcome outcome;
    std::unique_ptr<ClientConnection> connection;
    while (outcome.delivered < batch.records.size() && outcome.problem.empty() && !*batch.is_cancelled &&
           std::chrono::steady_clock::now() < end) {
      const bool is_reused = connection != nullptr && connection->IsOpenAndQuiet();
      bool is_open = is_reused;
      if (is_reused) {
        connection->StartClock(batch.time_limit);
      } else {
        connection =
            std::make_unique<ClientConnection>(thread_.executor(), thread_.names(), batch.time_limit);
        is_open = co_await connection->Open(route);
      }
      HttpAnswer answer;
      if (is_open)
        answer = co_await connection->Ask(RequestOfPost(receiver, *batch.records[outcome.delivered]),
                                          kMostReceiverAnswerBytes);
      if (answer.passes()) {
        ++outcome.delivered;
      } else if (connection->status_of_head() / 100 == 2) {
        ++outcome.delivered;  // Nobody needs the body, which is too long or broken.
        connection = nullptr;
      } else if (answer.status != 0) {
        NoteRefusedPost(answer, &outcome);
      } else if (is_reused && !connection->is_late()) {
        connection = nullptr;  // A server may close a connection after any answer.
      } else {
        outcome.problem = MessageText(ProblemOfMember(*connection, proxies_, "the receiver's ca-file"));
      }
    }
    co_return outcome;
  }

  const ProxySettings proxies_ = ProxySettings::ForHttps();
  // By receiver, each with the authorities that it was made for.
  std::map<std::string, std::pair<std::string, std::shared_ptr<boost::asio::ssl::context>>> contexts_;
  RequestThread thread_;
};

Poster::Poster(Loop& loop) : loop_(loop) {}
Poster::~Poster() = default;

void Poster::Post(Batch batch, absl::AnyInvocable<void(Outcome)> done) {
  if (worker_ == nullptr) worker_ = std::make_unique<Worker>();
  worker_->Start(
      std::move(batch), [&loop = loop_, done = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
        if (!outcome.ok()) outcome = Outcome{.problem = std::string(outcome.status().message())};
        loop.Post(
            [done = std::move(done), outcome = *std::move(outcome)]() mutable { done(std::move(outcome)); });
      });
}

}  // namespace cairn::server
