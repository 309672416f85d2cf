#include "server/api/eureka/reads.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/compression.h"
#include "common/names/names.h"
#include "server/wire/http/accepts_gzip.h"
#include "server/wire/http/http_error.h"

namespace cairn::server::eureka {
namespace {

constexpr size_t kMaxAnswerBytes = 4 << 20;  // of all cached answers together
constexpr size_t kFirstRenderBytes = 256 << 10;
constexpr size_t kMaxTextBytesOnLoop = 1 << 20;  // A worker inflates a longer answer.
constexpr size_t kMaxTextBytes = 64 << 20;
constexpr size_t kMaxInflatingBytes = 256 << 20;  // of all texts that wait for a worker
// Between two updates that no read has asked for. An update visits all instances of a changed service, so the
// pause also grows with its duration.
constexpr absl::Duration kLeastFollowPause = absl::Milliseconds(100), kMostFollowPause = absl::Seconds(2);
constexpr int kPauseForEachUpdate = 500;

// A list of many small parts compresses far better as a whole. That pays once a second client asks for it.
Document CompressedAsWhole(Document document) {
  constexpr size_t kMinGzipBytes = 8 << 10;
  constexpr size_t kGoodRatio = 10;
  document.is_compact = true;
  if (document.gzip.size() < kMinGzipBytes || document.text_bytes > kMaxTextBytesOnLoop ||
      document.gzip.size() < document.text_bytes / kGoodRatio)
    return document;
  const std::string whole = Gzip(TextOf(document));
  if (whole.size() < document.gzip.size())
    document.gzip = std::string(whole);  // The copy has no spare capacity.
  return document;
}

AnswerKey KeyOf(const Question& question, const Visible& visible) {
  AnswerKey key{.question = absl::StrCat(static_cast<int>(question.subject), " ",
                                         static_cast<int>(question.format), " ", visible.id(), " ")};
  key.Add(question.application);
  key.Add(question.name);
  return key;
}

v1::ReadOptions AnyAge() {
  v1::ReadOptions read;
  read.set_stale(true);
  return read;
}

std::string WithoutFinalSlash(std::string_view path) {
  if (path.ends_with('/')) path.remove_suffix(1);
  return std::string(path);
}

}  // namespace

std::pair<std::string, std::string> SplitAppAndId(std::string_view path) {
  const size_t slash = path.find('/');
  if (slash == std::string_view::npos) return {std::string(path), ""};
  return {std::string(path.substr(0, slash)), WithoutFinalSlash(path.substr(slash + 1))};
}

Reads::Reads(const ApiContext& context, rpc::RequestWorker& worker, absl::Duration delta_retention)
    : context_(context),
      loop_(context.kernel.loop()),
      worker_(worker),
      delta_retention_(delta_retention),
      answers_(kMaxAnswerBytes) {}

void Reads::GetApplications(const HttpRequest& request, HttpReply reply) {
  Begin({.subject = Subject::kApplications}, request, std::move(reply));
}

void Reads::GetDelta(const HttpRequest& request, HttpReply reply) {
  Begin({.subject = Subject::kDelta}, request, std::move(reply));
}

void Reads::GetApplication(const HttpRequest& request, HttpReply reply) {
  const auto [app, id] = SplitAppAndId(request.below);
  if (app.empty()) return reply(EmptyResponse(404));
  Begin({.subject = id.empty() ? Subject::kApplication : Subject::kInstance,
         .application = absl::AsciiStrToUpper(app),
         .name = id},
        request, std::move(reply));
}

void Reads::GetInstance(const HttpRequest& request, HttpReply reply) {
  Begin({.subject = Subject::kInstance, .name = WithoutFinalSlash(request.below)}, request, std::move(reply));
}

void Reads::GetVip(const HttpRequest& request, HttpReply reply) {
  Begin({.subject = Subject::kVip, .name = WithoutFinalSlash(request.below)}, request, std::move(reply));
}

void Reads::GetSecureVip(const HttpRequest& request, HttpReply reply) {
  Begin({.subject = Subject::kSecureVip, .name = WithoutFinalSlash(request.below)}, request,
        std::move(reply));
}

void Reads::Begin(Question question, const HttpRequest& request, HttpReply reply) {
  ++reads_;
  const std::string* accept = request.Header("accept");
  question.format = accept != nullptr && absl::StrContains(*accept, "json") ? Format::kJson : Format::kXml;

  // A list needs no right beyond the rule of its route.
  const bool is_list = question.application.empty();
  Refresh({.question = std::move(question),
           .reply = std::move(reply),
           .accepts_gzip = AcceptsGzip(request),
           .is_authorized = is_list,
           .max_render_bytes = kFirstRenderBytes});
}

// The barrier fails while this member's catalog is incomplete. An incomplete list would make clients drop
// instances.
void Reads::Refresh(Call call) {
  context_.registry.Barrier(context_.member, AnyAge(),
                            lifetime_.Guard([this, call = std::move(call)](
                                                const absl::StatusOr<v1::RegistryHeader>& header) mutable {
                              if (!header.ok()) return call.reply(JsonError(503, header.status(), ""));
                              Update();
                              call.age_ms = header->age_ms();
                              Answer(std::move(call));
                            }));
}

void Reads::Update() {
  if (IsViewCurrent()) return;
  if (view_ == nullptr || !view_->IsOfCatalog() || view_->HoldsTooMuch())
    view_ = std::make_unique<View>(context_.registry, delta_retention_);
  view_->Update(loop_.Now());
  answers_.Clear();
}

std::vector<std::string> Reads::ServicesOf(const std::string& application) {
  Update();
  const auto found = view_->applications().find(absl::AsciiStrToUpper(application));
  return found == view_->applications().end() ? std::vector<std::string>() : found->second.services;
}

// The caller needs the right on one of the application's services.
void Reads::Authorize(Call call) {
  const auto need_of = [](const std::string& service) {
    return storage::Need::Service(internal::SERVICE_READ, kDefaultNamespace, service);
  };
  const Caller caller = call.reply.caller();
  std::string service = absl::AsciiStrToLower(call.question.application);
  if (const auto found = view_->applications().find(call.question.application);
      found != view_->applications().end()) {
    const std::vector<std::string>& services = found->second.services;
    const auto allowed = std::ranges::find_if(
        services, [&](const std::string& one) { return context_.kernel.Allows(caller, need_of(one)); });
    if (allowed != services.end()) service = *allowed;
  }
  context_.kernel.Authorize(
      caller, {storage::OwnedNeed(need_of(service))},
      lifetime_.Guard([this, call = std::move(call)](const absl::Status& status) mutable {
        if (!status.ok()) return call.reply(JsonError(status));
        call.is_authorized = true;
        Refresh(std::move(call));
      }));
}

void Reads::Answer(Call call) {
  if (!call.is_authorized) return Authorize(std::move(call));
  if (view_->Expire(loop_.Now())) answers_.Clear();
  // The server ends the call if the caller loses one of these rights.
  if (!call.visible.has_value())
    call.visible = context_.kernel.VisibleTo(call.reply.caller(), internal::SERVICE_READ);
  const Visible visible = *call.visible;
  // Only a new answer can tell that role `anonymous` has made it longer.
  AnswerKey key = KeyOf(call.question, visible);
  if (auto cached = visible.UsesAnonymous() ? nullptr : answers_.Find(key)) {
    if (!cached->is_compact) cached = answers_.Keep(std::move(key), CompressedAsWhole(*cached));
    return Send(*cached, std::move(call));
  }
  RenderBudget budget{.max_bytes = call.max_render_bytes};
  absl::StatusOr<Document> answer = ComposeAnswer(*view_, call.question, visible, &budget);
  rendered_ += budget.instances;
  if (absl::IsNotFound(answer.status())) return call.reply(EmptyResponse(404));
  if (!answer.ok()) {
    // The budget grows, so the call ends even if pages keep changing.
    call.max_render_bytes += kFirstRenderBytes / 16;
    return loop_.Post(
        lifetime_.Guard([this, call = std::move(call)]() mutable { Refresh(std::move(call)); }));
  }
  if (!visible.UsesAnonymous()) answers_.Keep(std::move(key), *answer);
  Send(*std::move(answer), std::move(call));
}

void Reads::Send(Document answer, Call call) {
  HttpResponse response;
  response.content_type = call.question.format == Format::kJson ? "application/json" : "application/xml";
  if (call.age_ms > 0) response.headers.emplace_back("x-cairn-stale-ms", std::to_string(call.age_ms));
  const size_t bytes = answer.text_bytes;
  if (call.accepts_gzip || bytes <= kMaxTextBytesOnLoop) {
    if (call.accepts_gzip) response.headers.emplace_back("Content-Encoding", "gzip");
    response.body = call.accepts_gzip ? std::move(answer.gzip) : TextOf(answer);
    return call.reply(std::move(response));
  }
  const std::string hint = "send Accept-Encoding: gzip";
  if (bytes > kMaxTextBytes) {
    return call.reply(JsonError(
        406,
        absl::OutOfRangeError(absl::StrCat("the answer has ", bytes, " bytes without compression: at most ",
                                           kMaxTextBytes, " are allowed")),
        hint));
  }
  if (inflating_bytes_ + bytes > kMaxInflatingBytes)
    return call.reply(
        JsonError(absl::UnavailableError("too many large answers without compression are under way"), hint));
  inflating_bytes_ += bytes;
  const auto shared = std::make_shared<HttpResponse>(std::move(response));
  const Caller caller = call.reply.WaitingCaller();
  worker_.Run(
      caller, /*bytes=*/0,
      [shared, answer = std::move(answer)] {
        shared->body = TextOf(answer);
        return absl::OkStatus();
      },
      lifetime_.Guard(
          [this, shared, bytes, reply = std::move(call.reply)](const absl::Status& status) mutable {
            inflating_bytes_ -= bytes;
            reply(status.ok() ? std::move(*shared) : JsonError(status));
          }));
}

void Reads::Follow() {
  context_.registry.Barrier(
      context_.member, AnyAge(), lifetime_.Guard([this](const absl::StatusOr<v1::RegistryHeader>& header) {
        const absl::Duration began = loop_.Now();
        if (header.ok()) Update();
        if (header.ok() && view_->Expire(loop_.Now())) answers_.Clear();
        const absl::Duration pause = kPauseForEachUpdate * (loop_.Now() - began);
        pause_ =
            loop_.After(std::clamp(pause, kLeastFollowPause, kMostFollowPause), [this] { WaitForChange(); });
      }));
}

// The wait's time limit lets old changes expire.
void Reads::WaitForChange() {
  if (!IsViewCurrent()) return Follow();
  wait_ = context_.registry.WaitForChange({std::string(kDefaultNamespace), ""}, view_->revision(),
                                          delta_retention_, [this](bool /*changed*/) { Follow(); });
}

void Reads::AddMetrics(MetricFamilies* out) const {
  out->Counter("cairn_eureka_reads_total", "Reads of lists, applications and instances through Eureka's API.",
               reads_);
  out->Counter("cairn_eureka_rendered_instances_total",
               "Instances that Eureka's API has written as JSON or XML.", rendered_);
  out->Gauge("cairn_eureka_view_instances",
             "Instances that Eureka's API tracks for its lists, with recently removed ones.",
             view_ != nullptr ? view_->instances() : 0);
  out->Gauge("cairn_eureka_cache_bytes", "Size of the answers and compressed parts that Eureka's API keeps.",
             answers_.bytes() + (view_ != nullptr ? view_->part_bytes() : 0));
}

}  // namespace cairn::server::eureka
