// The API of Spring Cloud Config Server, on ports of its own. docs/protocols/spring-config.md describes it.
#include "server/api/shared/protocol.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "common/lifetime.h"
#include "common/peer_host.h"
#include "proto/internal/config.pb.h"
#include "server/api/shared/spring_probes.h"
#include "server/api/spring_config/answers.h"
#include "server/api/spring_config/config_request.h"
#include "server/api/spring_config/environment_stream.h"
#include "server/api/spring_config/property_sources.h"
#include "server/api/spring_config/verdicts.h"
#include "server/core/kernel/client_status.h"
#include "server/core/kernel/fresh_reads.h"
#include "server/services/config/config.h"
#include "server/wire/http/http_error.h"
#include "server/wire/rpc/request_worker.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::server {
namespace {

constexpr Setting kSpringConfigPort{
    .name = "listen-spring-config-urls",
    .group = kMemberGroup,
    .placeholder = "URLS",
    .default_value = "",
    .description =
        "Addresses to serve Spring Cloud Config's API on, like http://127.0.0.1:8888; none: not opened",
    .scheme = "http",
    .serves = "Spring Cloud Config's clients"};

constexpr Dialect kSpringConfigDialect{.name = "spring-config"};

constexpr char kSpringPathHint[] =
    "ask for /TENANT/APP/PROFILES[/LABEL[/FILE]] or /TENANT[/LABEL]/APP-PROFILES.yml, .json or .properties";
// A request takes about this much memory beside its sources while it waits for the worker.
constexpr size_t kSpringCallBytes = 8 << 10;
constexpr size_t kSpringVerdictBytes = 128 << 10;

bool UsesPersonsTool(const HttpRequest& http) {
  const std::string* agent = http.Header("user-agent");
  constexpr std::string_view kTools[] = {"curl/", "HTTPie/", "Mozilla/", "PostmanRuntime/", "Wget"};
  return agent != nullptr &&
         std::ranges::any_of(kTools, [agent](std::string_view tool) { return agent->starts_with(tool); });
}

class SpringConfigApi final : public Api {
 public:
  SpringConfigApi(const ApiContext& context, Listeners& listeners)
      : kernel_(context.kernel),
        config_(context.config),
        member_(context.member),
        leader_is_lost_(context.LeaderIsLostCheck()),
        stream_checks_{&context.kernel.loop(), context.leader_needs},
        worker_(listeners.loop().io()) {
    if (!context.options.UrlsOf(kSpringConfigPort.name).empty()) config_.ExpectSpringClients();
  }

  void ServeConfig(const HttpRequest& http, HttpReply reply) {
    absl::StatusOr<spring::ConfigRequest> request =
        spring::ParseConfigPath(http.below, http.Query("useDefaultLabel") != nullptr);
    if (!request.ok()) return reply(JsonError(request.status(), kSpringPathHint));
    const std::string* resolves = http.Query("resolvePlaceholders");
    request->resolves_placeholders = resolves == nullptr || !absl::EqualsIgnoreCase(*resolves, "false");
    // The Config Server sends the bytes of a file unchanged to a client that asks for bytes.
    const std::string* accept = http.Header("accept");
    if (!request->file.empty() && accept != nullptr && accept->starts_with("application/octet-stream"))
      request->resolves_placeholders = false;
    auto call = std::make_unique<Call>(*std::move(request), http.peer, std::move(reply));
    call->is_person = UsesPersonsTool(http);
    call->is_head = http.method == "HEAD";
    if (!call->is_head && call->request.form == spring::ConfigRequest::Form::kEnvironment &&
        accept != nullptr && accept->starts_with("text/event-stream")) {
      absl::StatusOr<spring::StreamWish> wish = spring::StreamWish::Of(http, call->request, stream_checks_);
      if (!wish.ok()) return call->reply(JsonError(wish.status()));
      call->stream = *std::move(wish);
    }
    if (leader_is_lost_()) return ReadLocally(std::move(call));
    const Caller caller = call->reply.caller();
    kernel_.LinearizableBarrier(caller,
                                lifetime_.Guard([this, call = std::move(call)](ClientError error) mutable {
                                  if (error == ClientError::kOk) return FetchSources(std::move(call));
                                  // A member that knows a leader is only behind, so the client should ask
                                  // another member.
                                  if (kernel_.leader()) return call->reply(JsonError(StatusOf(error)));
                                  ReadLocally(std::move(call));
                                }));
  }

  void ServeVerdict(const HttpRequest& http, HttpReply reply) {
    const absl::StatusOr<spring::ConfigRequest> request =
        spring::ParseConfigPath(http.below, /*uses_default_label=*/false);
    if (request.ok() && request->form == spring::ConfigRequest::Form::kEnvironment)
      return spring::ServeVerdict(config_, *request, http.body, std::move(reply));
    HttpResponse refusal = JsonError(405, absl::UnimplementedError("this path takes no POST"),
                                     "send a verdict to /TENANT/APP/PROFILES");
    refusal.headers.emplace_back("allow", "GET, HEAD");
    reply(std::move(refusal));
  }

  void AddMetrics(MetricFamilies* out) const override {
    out->Counter("cairn_spring_config_answers_total",
                 "Configurations that were served to Spring Cloud Config's clients.", answers_);
    out->Counter("cairn_spring_config_stale_answers_total",
                 "Configurations that were served to Spring Cloud Config's clients without a leader.",
                 stale_answers_);
  }

 private:
  struct Call {
    Call(spring::ConfigRequest asked, std::string from, HttpReply to)
        : request(std::move(asked)), peer(std::move(from)), reply(std::move(to)) {}

    spring::ConfigRequest request;
    std::vector<spring::SourceName> names;
    std::string peer;
    HttpReply reply;
    bool is_person = false, is_head = false;
    std::optional<spring::StreamWish> stream;
    std::optional<uint64_t> stale_ms;  // set if no leader has confirmed the read
    std::vector<spring::FetchedSource> sources;
    size_t bytes = 0;  // of `sources`
    absl::Duration asked_at;
  };

  void ReadLocally(std::unique_ptr<Call> call) {
    call->stale_ms = StateAgeMs(kernel_);
    FetchSources(std::move(call));
  }

  // The split does not depend on the caller, so a narrow role needs no right on the names that are not meant.
  void FetchSources(std::unique_ptr<Call> call) {
    if (std::optional<spring::StreamWish>& wish = call->stream; wish.has_value())
      return spring::StreamEnvironment(kernel_.loop(), config_, shared_, *std::move(wish),
                                       std::move(call->reply));
    // A deleted namespace keeps its head, but has no release.
    const auto exists = [this](const std::string& name_space) {
      const auto head = kernel_.FindSystem(member_, storage::ConfigHeadKey(name_space));
      internal::ConfigHead parsed;
      return head.ok() && head->has_value() && parsed.ParseFromString(*(*head)->bytes) &&
             parsed.oldest() != 0;
    };
    spring::ChooseSplit(exists, &call->request);
    call->names = spring::SourcesOf(call->request);
    call->asked_at = kernel_.loop().Now();
    FetchNext(std::move(call));
  }

  // The barrier is over, so each read uses this member's state. Such a read calls back at once, unless the
  // member is loading its data or the caller lacks the right. All sources therefore show one revision.
  void FetchNext(std::unique_ptr<Call> call) {
    if (call->bytes > spring::kMaxAnswerBytes) return call->reply(JsonError(spring::AnswerTooLarge()));
    if (call->sources.size() == call->names.size()) return AnswerOnWorker(std::move(call));
    v1::GetConfigRequest get;
    get.set_namespace_(call->names[call->sources.size()].name_space);
    get.mutable_read()->set_stale(true);
    get.mutable_client()->set_id(std::string(HostOfPeer(call->peer)));
    if (const std::optional<std::string>& label = call->request.label; label.has_value())
      (*get.mutable_client()->mutable_labels())["spring-label"] = *label;
    const Caller caller = call->reply.caller();
    std::string peer = call->peer;
    ConfigFetch fetch{get.namespace_(), get.client(), peer, call->is_person};
    config_.GetEncoded(caller, std::move(get), std::move(peer),
                       lifetime_.Guard([this, fetch = std::move(fetch),
                                        call = std::move(call)](absl::StatusOr<std::string> config) mutable {
                         if (!config.ok()) return call->reply(JsonError(config.status()));
                         // Do not note a plain file, because an application that watches may fetch its
                         // logback.xml.
                         if (call->request.file.empty() && !call->is_head) {
                           if (config_.AwaitsPlace(fetch, call->asked_at))
                             return FetchAgainSoon(std::move(call));
                           config_.NoteFetch(fetch);
                         }
                         call->bytes += config->size();
                         call->sources.push_back({call->names[call->sources.size()], *std::move(config)});
                         FetchNext(std::move(call));
                       }));
  }

  // It reads all sources again, so that they show one revision.
  void FetchAgainSoon(std::unique_ptr<Call> call) {
    call->sources.clear();
    call->bytes = 0;
    std::unique_ptr<Timer>& timer = waiting_[call.get()];
    timer = kernel_.loop().After(absl::Milliseconds(50), [this, call = std::move(call)]() mutable {
      std::unique_ptr<Call> due = std::move(call);
      const auto ends = waiting_.extract(due.get());
      FetchNext(std::move(due));
    });
  }

  void AnswerOnWorker(std::unique_ptr<Call> owned) {
    Call& call = *owned;
    AnswerKey key = spring::KeyOfAnswer(call.request, call.sources);
    if (const auto known = shared_.kept.Find(key)) return Finish(call, known);
    const Caller caller = call.reply.WaitingCaller();
    auto write = [request = call.request, sources = std::move(call.sources)] {
      return spring::WriteAnswer(request, sources);
    };
    SharedAnswers<HttpResponse>::Done done = [this, owned = std::move(owned)](const auto& answer) {
      Finish(*owned, answer);
    };
    if (shared_.kept.Join(key, caller, done)) return;
    shared_.kept.WriteOnWorker(
        worker_,
        {std::move(key), caller, kSpringCallBytes + call.bytes, call.request.tenant, std::move(write)},
        std::move(done));
  }

  void Finish(Call& call, const absl::StatusOr<std::shared_ptr<const HttpResponse>>& written) {
    const absl::Status& status = written.status();
    if (absl::IsFailedPrecondition(status)) return call.reply(JsonError(status, "publish a corrected item"));
    if (absl::IsNotFound(status))
      return call.reply(JsonError(status, "publish it with cairn config set NAMESPACE /FILE --file FILE"));
    if (!status.ok()) return call.reply(JsonError(status));
    ++answers_;
    HttpResponse answer = **written;
    if (call.stale_ms.has_value()) {
      ++stale_answers_;
      answer.headers.emplace_back("x-cairn-stale-ms", std::to_string(*call.stale_ms));
    }
    call.reply(std::move(answer));
  }

  Kernel& kernel_;
  Config& config_;
  const Caller member_;
  const std::function<bool()> leader_is_lost_;
  const StreamChecks stream_checks_;
  uint64_t answers_ = 0;
  uint64_t stale_answers_ = 0;
  // Large puts would wait behind these requests on the member's shared worker. The thread starts on first
  // use.
  rpc::RequestWorker worker_;
  spring::SpringAnswers shared_{worker_};
  std::map<const Call*, std::unique_ptr<Timer>> waiting_;  // for a place among canaries
  Lifetime lifetime_;
};

std::unique_ptr<Api> StartSpringConfig(const ApiContext& context, Listeners& listeners) {
  auto api = std::make_unique<SpringConfigApi>(context, listeners);
  HttpRouter& router = listeners.AddHttpPort(kSpringConfigPort);
  router.Add("GET", "/*", {Rule::kConfigRead, kReadsWithoutQuorum},
             std::bind_front(&SpringConfigApi::ServeConfig, api.get()));
  router.Add("POST", "/*", {Rule::kConfigRead, kReadsWithoutQuorum},
             std::bind_front(&SpringConfigApi::ServeVerdict, api.get()), kSpringVerdictBytes);
  AddSpringProbes(router, [&context](ProbeDone done) {
    v1::ListConfigsRequest any;
    any.set_limit(1);
    any.mutable_read()->set_stale(true);
    context.config.List(context.member, std::move(any),
                        [done = std::move(done)](const auto& listed) mutable { done(listed.ok()); });
  });
  return api;
}

}  // namespace

extern const Protocol kSpringConfigProtocol{
    .settings = {&kSpringConfigPort, 1}, .dialect = &kSpringConfigDialect, .start = StartSpringConfig};

}  // namespace cairn::server
