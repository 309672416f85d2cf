#include "server/api/gateway/json_call.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "proto/etcd/rpc.pb.h"
#include "server/api/etcd/etcd_error.h"
#include "server/api/gateway/etcd_json_reader.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/message_json.h"
#include "server/wire/http/message_writer.h"
#include "server/wire/rpc/status.h"

namespace cairn::server {
namespace {

using google::protobuf::MethodDescriptor;

// A larger request or unary answer is converted on a worker thread.
constexpr size_t kMaxRequestBytesOnLoop = 16 << 10;
constexpr size_t kMaxAnswerBytesOnLoop = 64 << 10;
// Of the serialized message. In base64, a larger answer exceeds HttpServerOptions::max_buffered_bytes.
constexpr size_t kMaxJsonAnswerMib = 192;
constexpr size_t kMaxRequestsInBody = 100'000;
constexpr int kRequestsPerIteration = 64;
constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
// No key, value or text can contain these, because bytes are base64 and quotes are escaped.
constexpr char kWatchCanceled[] = R"("canceled":true)";
constexpr char kWatchCompacted[] = R"("compact_revision":)";
constexpr char kWatchCreated[] = R"("created":true)";
constexpr char kWatchId[] = R"("watch_id":)";

struct Requests {
  std::deque<std::string> messages;  // serialized
  ptrdiff_t watches = 0;             // that the messages create
};

bool CreatesWatch(const google::protobuf::Message& message) {
  const auto* request = dynamic_cast<const etcdserverpb::WatchRequest*>(&message);
  return request != nullptr && request->has_create_request();
}

// Converts between JSON and the serialized messages of one method, on any thread.
class JsonCodec {
 public:
  JsonCodec(const rpc::Method& method, size_t max_message_bytes)
      : is_etcd_(method.route.dialect == &kEtcdDialect), max_message_bytes_(max_message_bytes) {
    std::string name = method.path.substr(1);
    std::ranges::replace(name, '/', '.');
    method_ = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
    CAIRN_CHECK(method_ != nullptr) << name << " has no descriptor";
  }

  bool is_etcd() const { return is_etcd_; }

  // An empty body is an empty message, or no message if the client streams.
  absl::StatusOr<Requests> Read(const std::string& body) const {
    Requests requests;
    std::string_view rest = absl::StripAsciiWhitespace(body).empty() ? std::string_view() : body;
    while (!rest.empty()) {
      if (requests.messages.size() == kMaxRequestsInBody) {
        return absl::InvalidArgumentError(absl::StrCat("the body has more than ", kMaxRequestsInBody,
                                                       " requests: send them in several calls"));
      }
      const auto message = New(method_->input_type());
      absl::Status status = is_etcd_ ? TakeEtcdJson(&rest, message.get()) : FromJson(body, message.get());
      if (!status.ok()) return status;
      if (CreatesWatch(*message)) ++requests.watches;
      const size_t bytes = requests.messages.emplace_back(message->SerializeAsString()).size();
      if (bytes > max_message_bytes_) {
        return absl::ResourceExhaustedError(absl::StrCat("grpc: received message larger than max (", bytes,
                                                         " vs. ", max_message_bytes_, ")"));
      }
      if (!method_->client_streaming()) break;
    }
    if (requests.messages.empty() && !method_->client_streaming()) requests.messages.emplace_back();
    return requests;
  }

  absl::StatusOr<std::string> Write(std::string_view bytes) const {
    const bool is_wrapped = is_etcd_ && method_->server_streaming();
    std::optional<std::string> json =
        WriteMessageJson(*method_->output_type(), bytes, is_etcd_ ? JsonForm::kEtcd : JsonForm::kCairn,
                         is_wrapped ? "{\"result\":" : "",
                         is_wrapped ? "}\n"
                         : is_etcd_ ? ""
                                    : "\n");
    if (!json.has_value()) return absl::InternalError("the answer has no JSON form");
    return *std::move(json);
  }

 private:
  static std::unique_ptr<google::protobuf::Message> New(const google::protobuf::Descriptor* type) {
    return std::unique_ptr<google::protobuf::Message>(
        google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
  }

  bool is_etcd_;
  size_t max_message_bytes_;
  const MethodDescriptor* method_ = nullptr;
};

HttpResponse JsonAnswer(std::string body) {
  return {.content_type = "application/json", .body = std::move(body), .headers = {}};
}

class JsonCall final : public rpc::Call {
 public:
  using Ptr = boost::intrusive_ptr<JsonCall>;

  JsonCall(Loop& loop, JsonWorkers workers, const rpc::Method& method, size_t max_message_bytes,
           HttpReply reply)
      : loop_(loop),
        workers_(workers),
        method_(method),
        codec_(method, max_message_bytes),
        reply_(std::move(reply)) {
    caller_ = reply_->caller();
    reply_->LeaveUntimed();  // The call counts in the metrics of its method, as in etcd.
    ++method_.stats.started;
  }

  void Start(const HttpRequest& request) {
    peer_ = request.peer;
    for (const auto& [name, value] : request.headers) {
      if (name.starts_with(kMetadataPrefix)) metadata_.Add(name.substr(kMetadataPrefix.size()), value);
    }
    if (const std::string* timeout = request.Header("grpc-timeout")) SetDeadline(*timeout);
    if (method_.factory) WatchClient();
    Convert(
        workers_.requests, request.body.size() > kMaxRequestBytesOnLoop,
        [codec = codec_, body = request.body] { return codec.Read(body); }, &JsonCall::CallHandler);
  }

  std::string_view path() const override { return method_.path; }
  std::string_view peer() const override { return peer_; }
  const rpc::Metadata& metadata() const override { return metadata_; }
  absl::Duration TimeRemaining() const override { return deadline_ - loop_.Now(); }
  bool cancelled() const override { return cancel_reason_.has_value(); }

  void SetOnCancel(absl::AnyInvocable<void(rpc::CancelReason)> on_cancel) override {
    WatchClient();
    if (cancel_reason_.has_value()) return on_cancel(*cancel_reason_);
    if (!finished_) on_cancel_ = std::move(on_cancel);
  }

  // No method of the gateway sends metadata.
  void AddHeader(std::string_view, std::string_view) override {}
  void AddTrailer(std::string_view, std::string_view) override {}

  void Respond(std::string_view prefix, std::string body) override {
    if (finished_) return;
    const Ptr self(this);
    Conclude(GrpcCode::kOk);
    if (body.size() > kMaxJsonAnswerMib << 20) {
      return End(GrpcCode::kResourceExhausted, absl::StrCat("the answer has more than ", kMaxJsonAnswerMib,
                                                            " MiB: ask for fewer keys at once, or use gRPC"));
    }
    const bool is_large = body.size() > kMaxAnswerBytesOnLoop;
    Convert(
        workers_.answers, is_large,
        [codec = codec_, head = std::string(prefix), body = std::move(body)]() mutable {
          body.insert(0, head);
          return codec.Write(body);
        },
        &JsonCall::Answer);
  }

  void Send(std::string_view prefix, absl::Span<const rpc::SharedBytes> parts) override {
    std::string message(prefix);
    for (const rpc::SharedBytes& part : parts) message += *part;
    Send(std::move(message));
  }

  // The stream begins with its first message, so that an earlier error decides the HTTP status.
  void Send(std::string message) override {
    if (finished_) return;
    absl::StatusOr<std::string> line = codec_.Write(message);
    if (!line.ok()) return FinishWithinSend(GrpcCode::kInternal, std::string(line.status().message()));
    if (reply_.has_value()) {
      stream_ = reply_->Stream(JsonAnswer(""));
      reply_.reset();
      stream_.WhenWritable([self = Ptr(this)] { self->OnWritable(); });
    }
    const size_t bytes = line->size();
    ++method_.stats.messages_sent;
    const bool ends_watch = watches_ > 0 && EndsWatch(*line);
    if (ends_watch) --watches_;
    if (!stream_.Send(*std::move(line))) queued_bytes_ += bytes;
    // The client cannot add a watch. Some clients, such as Patroni, notice only the end of the stream.
    if (ends_watch && watches_ == 0) FinishWithinSend(GrpcCode::kOk, {});
  }

  // Counts only the bytes since the connection has reached its high-water mark.
  size_t queued_bytes() const override { return queued_bytes_; }
  bool writable() const override { return !finished_ && queued_bytes_ == 0; }

  void Finish(GrpcCode code, std::string_view message) override {
    if (finished_) return;
    const Ptr self(this);
    Conclude(code);
    End(code, message);
  }

  bool CheckPeer() override { return true; }
  void PauseReading() override { paused_ = true; }
  void ResumeReading() override {
    if (std::exchange(paused_, false)) DeliverLater();
  }

 private:
  void Release() override { delete this; }

  // Passes the result of `convert` to `next`, at once unless `is_large`.
  template <typename Converter, typename Result>
  void Convert(rpc::RequestWorker& worker, bool is_large, Converter convert, void (JsonCall::*next)(Result)) {
    if (!is_large) return (this->*next)(convert());
    const auto result = std::make_shared<Result>();
    // The HTTP server limits the waiting bodies, and the answer to a finished write must not be refused.
    worker.Run(
        reply_.has_value() ? reply_->WaitingCaller() : caller_, /*bytes=*/0,
        [result, convert = std::move(convert)]() mutable {
          *result = convert();
          return absl::OkStatus();
        },
        [result, next, self = Ptr(this)](const absl::Status& status) {
          ((*self).*next)(status.ok() ? std::move(*result) : Result(status));
        });
  }

  // A watch that a compaction has ended is reported once more if the body also cancels it.
  bool EndsWatch(const std::string& line) {
    const bool is_canceled = absl::StrContains(line, kWatchCanceled);
    if (!is_canceled && (compacted_watches_.empty() || !absl::StrContains(line, kWatchCreated))) return false;
    const size_t field = line.find(kWatchId);
    const std::string id =
        field == std::string::npos ? "" : line.substr(field, line.find(',', field) - field);
    const bool has_ended = compacted_watches_.erase(id) > 0;  // A new watch can also take the id.
    if (absl::StrContains(line, kWatchCompacted)) compacted_watches_.insert(id);
    return is_canceled && !has_ended;
  }

  void SetDeadline(const std::string& header) {
    const std::optional<absl::Duration> timeout = rpc::ParseTimeout(header);
    if (!timeout.has_value())
      return Finish(GrpcCode::kInvalidArgument, "the header Grpc-Timeout needs a number and a unit, like 5S");
    const absl::Duration delay =
        std::min(*timeout, absl::Hours(24 * 365));  // The timer's clock must not overflow.
    deadline_ = loop_.Now() + delay;
    timer_ = loop_.After(delay, [this] { Cancel(rpc::CancelReason::kDeadlineExceeded); });
  }

  // Only streams and calls that wait for others need this. The HTTP server limits their number.
  void WatchClient() {
    if (reply_.has_value())
      reply_->WhenGone([self = Ptr(this)] { self->Cancel(rpc::CancelReason::kConnectionLost); });
  }

  void CallHandler(absl::StatusOr<Requests> requests) {
    if (finished_) return;
    if (!requests.ok())
      return Finish(static_cast<GrpcCode>(requests.status().code()),
                    std::string(requests.status().message()));
    method_.stats.messages_received += requests->messages.size();
    if (method_.unary) return method_.unary(rpc::CallPtr(this), requests->messages.front());
    requests_ = std::move(requests->messages);
    watches_ = requests->watches;
    std::unique_ptr<rpc::StreamHandler> handler = method_.factory(rpc::CallPtr(this));
    if (finished_) return;
    handler_ = std::move(handler);
    Deliver();
  }

  void Deliver() {
    for (int delivered = 0; !finished_ && !paused_ && !half_closed_; ++delivered) {
      if (delivered == kRequestsPerIteration) return DeliverLater();
      half_closed_ = requests_.empty();
      if (half_closed_) return handler_->OnHalfClose();
      const std::string request = std::move(requests_.front());
      requests_.pop_front();
      handler_->OnMessage(request);
    }
  }

  void DeliverLater() {
    loop_.Post([self = Ptr(this)] { self->Deliver(); });
  }

  void OnWritable() {
    queued_bytes_ = 0;
    if (!finished_) handler_->OnWritable();
  }

  void Answer(absl::StatusOr<std::string> json) {
    if (!json.ok()) return End(GrpcCode::kInternal, std::string(json.status().message()));
    Reply(JsonAnswer(*std::move(json)));
  }

  void Cancel(rpc::CancelReason reason) {
    if (std::exchange(finished_, true)) return;
    const Ptr self(this);
    cancel_reason_ = reason;
    const bool is_late = reason == rpc::CancelReason::kDeadlineExceeded;
    CountEnd(is_late ? GrpcCode::kDeadlineExceeded : GrpcCode::kCancelled);
    if (is_late) End(GrpcCode::kDeadlineExceeded, "context deadline exceeded");
    if (on_cancel_) std::exchange(on_cancel_, nullptr)(reason);
    DropHandler();
  }

  void CountEnd(GrpcCode code) {
    ++method_.stats.handled[static_cast<size_t>(code)];
    method_.stats.times.Add(rpc::CallTimes::Clock::now() - began_);
  }

  // The handler has ended the call, and must not be destroyed within its own method.
  void Conclude(GrpcCode code) {
    CountEnd(code);
    finished_ = true;
    timer_.reset();
    on_cancel_ = nullptr;
    if (handler_ != nullptr) loop_.Post([self = Ptr(this)] { self->DropHandler(); });
  }

  // The handler is busy with this stream, so it hears of the end in a later iteration of the loop.
  void FinishWithinSend(GrpcCode code, std::string_view message) {
    cancel_reason_ = rpc::CancelReason::kRefused;
    Finish(code, message);
  }

  void DropHandler() {
    const std::unique_ptr<rpc::StreamHandler> handler = std::move(handler_);
    if (handler != nullptr && cancel_reason_.has_value()) handler->OnCancel(*cancel_reason_);
  }

  void End(GrpcCode code, std::string_view message) {
    HttpResponse response = code == GrpcCode::kOk ? JsonAnswer("") : ErrorAnswer(code, message);
    if (reply_.has_value()) return Reply(std::move(response));
    stream_.Send(std::move(response.body));
    stream_ = HttpStream();
  }

  HttpResponse ErrorAnswer(GrpcCode code, std::string_view message) const {
    const std::string text(message.substr(0, rpc::kMaxStatusMessageBytes));
    HttpResponse response = codec_.is_etcd()
                                ? EtcdError(*caller_.route(), code, text)
                                : JsonError(absl::Status(static_cast<absl::StatusCode>(code), text));
    if (response.status == 401) response.headers.emplace_back("www-authenticate", "Bearer realm=\"cairn\"");
    return response;
  }

  void Reply(HttpResponse response) {
    if (reply_.has_value()) (*reply_)(std::move(response));
    reply_.reset();
  }

  Loop& loop_;
  const JsonWorkers workers_;
  const rpc::Method& method_;
  const JsonCodec codec_;
  const rpc::CallTimes::Clock::time_point began_ = rpc::CallTimes::Clock::now();
  std::string peer_;
  rpc::Metadata metadata_;
  absl::Duration deadline_ = absl::InfiniteDuration();
  std::unique_ptr<Timer> timer_;

  std::deque<std::string> requests_;  // that the stream's handler has not seen yet
  std::unique_ptr<rpc::StreamHandler> handler_;
  absl::AnyInvocable<void(rpc::CancelReason)> on_cancel_;
  ptrdiff_t watches_ = 0;  // that the requests create and that are not cancelled
  std::set<std::string> compacted_watches_;
  bool paused_ = false;
  bool half_closed_ = false;

  std::optional<HttpReply> reply_;  // until the answer or the stream's first message
  HttpStream stream_;
  size_t queued_bytes_ = 0;
  bool finished_ = false;
  std::optional<rpc::CancelReason> cancel_reason_;
};

}  // namespace

void ServeAsJson(Loop& loop, JsonWorkers workers, const rpc::Method& method, size_t max_message_bytes,
                 const HttpRequest& request, HttpReply reply) {
  const JsonCall::Ptr call(new JsonCall(loop, workers, method, max_message_bytes, std::move(reply)));
  call->Start(request);
}

}  // namespace cairn::server
