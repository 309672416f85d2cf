#include "server/api/spring_config/environment_stream.h"

#include <algorithm>
#include <list>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/lifetime.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "server/api/spring_config/property_sources.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/message_json.h"

namespace cairn::server::spring {
namespace {

// Skips the items, because each of many streams would otherwise parse the whole release.
v1::WatchConfigResponse WithoutItems(const std::string& bytes) {
  using Wire = google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size()));
  v1::WatchConfigResponse response;
  for (bool goes_on = true; goes_on;) {
    const uint32_t tag = input.ReadTag();
    switch (Wire::GetTagFieldNumber(tag)) {
      case v1::WatchConfigResponse::kHeaderFieldNumber:
        goes_on = Wire::ReadMessage(&input, response.mutable_header());
        break;
      case v1::WatchConfigResponse::kVersionFieldNumber:
        goes_on = Wire::ReadString(&input, response.mutable_version());
        break;
      case v1::WatchConfigResponse::kUnknownNamespaceFieldNumber:
        response.set_unknown_namespace(true);  // Members leave the field out if it is false.
        [[fallthrough]];
      default:
        goes_on = Wire::SkipField(&input, tag);
    }
  }
  return response;
}

class EnvironmentStream final : public ServerSentEvents {
 public:
  EnvironmentStream(Loop& loop, Config& config, SpringAnswers& answers, StreamWish wish, const Caller& caller)
      : ServerSentEvents(wish.checks),
        loop_(loop),
        config_(config),
        answers_(answers),
        wish_(std::move(wish)),
        caller_(caller) {}

  absl::Status Watch() {
    for (SourceName& name : SourcesOf(wish_.request)) {
      v1::WatchConfigRequest request = wish_.watch;
      request.set_namespace_(name.name_space);
      Source& source = sources_.emplace_back(*this, std::move(name));
      auto watch = config_.Watch(caller_, std::move(request), wish_.peer, &source);
      if (!watch.ok()) return watch.status();
      source.watch = *std::move(watch);
    }
    return absl::OkStatus();
  }

 private:
  struct Source final : TableWatchSink {
    Source(EnvironmentStream& owner, SourceName source) : stream(owner), name(std::move(source)) {}

    bool OnResponse(std::shared_ptr<const std::string> bytes) override {
      const v1::WatchConfigResponse response = WithoutItems(*bytes);
      if (response.version().empty()) return true;  // Only the last part of a change has the version.
      version = response.version();
      is_unknown = response.unknown_namespace();
      stream.revision_ = std::max(stream.revision_, response.header().revision());
      stream.has_news_ = true;
      stream.SendAfter(absl::ZeroDuration());
      return true;
    }
    void OnEnd(absl::Status why) override { stream.End(why); }
    bool CheckPeer() override { return stream.AnswersPings(); }
    void OnReport() override { stream.NoteReport(); }
    std::vector<std::string>* SharedSecretSources() override { return &stream.secret_sources_; }

    EnvironmentStream& stream;
    const SourceName name;
    std::string version;
    bool is_unknown = false;
    std::unique_ptr<TableWatch> watch;
  };

  void SendAfter(absl::Duration delay) {
    if (has_news_ && !awaits_text_ && !is_full_) timer_ = loop_.After(delay, [this] { SendNews(); });
  }

  // A slow client skips to the newest state. An event waits until all watches show the member's present
  // revision, because one release of a parent can change several sources.
  void SendNews() {
    std::string key = "event " + wish_.path, unknown;
    for (const Source& source : sources_) {
      if (source.version.empty()) return;
      if (!source.watch->IsCurrent()) return SendAfter(absl::Milliseconds(50));
      absl::StrAppend(&key, "\n", source.version);
      if (source.is_unknown)
        absl::StrAppend(&unknown, unknown.empty() ? "\"" : ",\"", source.name.name_space, "\"");
    }
    has_news_ = false;
    awaits_text_ = true;
    SharedAnswers<HttpResponse>::Done send =
        lifetime_.Guard([this, revision = revision_, unknown](const auto& event) {
          if (!event.ok()) return End(event.status());
          awaits_text_ = false;
          // The shared text cannot have this field, because a deleted namespace has the same version.
          is_full_ =
              !Send(absl::StrCat("id: ", revision, "\nevent: environment\ndata: {\"unknown\":[", unknown,
                                 "],", absl::string_view((*event)->content()).substr(1), "\n\n"));
          SendAfter(absl::ZeroDuration());
        });
    GetEvent({.question = std::move(key)}, std::move(send));
  }

  // Rights do not change the text, because a watch ends if its caller may not read a secret.
  void GetEvent(AnswerKey key, SharedAnswers<HttpResponse>::Done done) {
    if (auto known = answers_.kept.Find(key)) return done(std::move(known));
    if (answers_.kept.Join(key, caller_, done)) return;
    absl::StatusOr<std::vector<FetchedSource>> sources = Fetch();
    if (!sources.ok()) return done(sources.status());
    size_t bytes = key.question.size();
    for (const FetchedSource& source : *sources) bytes += source.config.size();
    auto write = [request = wish_.request, sources = *std::move(sources)] {
      return HttpResponse::Text(200, WriteEvent(request, sources));
    };
    answers_.kept.WriteOnWorker(answers_.worker,
                                {std::move(key), caller_, bytes, wish_.request.tenant, std::move(write)},
                                std::move(done));
  }

  // Fails if a read must wait, because it could then show other versions than the watches have.
  absl::StatusOr<std::vector<FetchedSource>> Fetch() {
    std::vector<FetchedSource> fetched;
    size_t bytes = 0;
    for (const Source& source : sources_) {
      v1::GetConfigRequest get;
      get.set_namespace_(source.name.name_space);
      get.mutable_read()->set_stale(true);
      *get.mutable_client() = wish_.watch.client();
      absl::StatusOr<std::string> config = absl::UnavailableError("this member is catching up: ask again");
      const Lifetime at_once;
      config_.GetEncoded(
          caller_, std::move(get), wish_.peer,
          at_once.Guard([&config](absl::StatusOr<std::string> read) { config = std::move(read); }));
      if (!config.ok()) return config.status();
      bytes += config->size();
      if (bytes > kMaxAnswerBytes) return AnswerTooLarge();
      fetched.push_back({source.name, *std::move(config)});
    }
    return fetched;
  }

  void OnWritable() override {
    is_full_ = false;
    SendAfter(absl::ZeroDuration());
  }

  void OnClosed() override {
    has_news_ = false;
    lifetime_.End();
    timer_.reset();
    for (Source& source : sources_) source.watch.reset();
  }

  Loop& loop_;
  Config& config_;
  SpringAnswers& answers_;
  const StreamWish wish_;
  const Caller caller_;
  std::vector<std::string> secret_sources_;
  std::list<Source> sources_;
  int64_t revision_ = 0;
  bool has_news_ = false, awaits_text_ = false, is_full_ = false;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace

absl::StatusOr<StreamWish> StreamWish::Of(HttpRequest http, const ConfigRequest& request,
                                          const StreamChecks& offered) {
  const absl::StatusOr<StreamChecks> checks = offered.AskedBy(&http);
  if (!checks.ok()) return checks.status();
  StreamWish wish{request, http.below, http.peer, *checks};
  v1::WatchConfigRequest asked;
  if (absl::Status status = FromQuery(http, &asked); !status.ok()) return status;
  v1::ConfigClientIdentity& client = *wish.watch.mutable_client() = asked.client();
  asked.clear_client();
  if (asked.ByteSizeLong() > 0)
    return absl::InvalidArgumentError(
        "this stream takes only the parameters id, run_id, zone, labels and pings");
  if (request.label.has_value()) (*client.mutable_labels())["spring-label"] = *request.label;
  wish.watch.set_client_name("spring");
  if (const std::string* last_id = http.Header("last-event-id")) {
    int64_t revision = 0;
    if (!absl::SimpleAtoi(*last_id, &revision))
      return absl::InvalidArgumentError("Last-Event-ID must be the id of an event of this stream");
    wish.watch.set_after_revision(revision);
  }
  return wish;
}

void StreamEnvironment(Loop& loop, Config& config, SpringAnswers& answers, StreamWish wish, HttpReply reply) {
  if (reply.HasHungUp()) return;
  const auto stream =
      std::make_shared<EnvironmentStream>(loop, config, answers, std::move(wish), reply.caller());
  if (const absl::Status status = stream->Watch(); !status.ok()) return reply(JsonError(status));
  stream->Begin(std::move(reply));
}

}  // namespace cairn::server::spring
