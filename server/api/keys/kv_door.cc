#include "server/api/keys/kv_door.h"

#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "server/api/keys/kv_events.h"
#include "server/api/keys/kv_json.h"
#include "server/api/keys/kv_listing.h"
#include "server/api/keys/kv_wait.h"
#include "server/api/keys/kv_writes.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {

HttpResponse AnswerOfError(ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  // The codes of abseil have gRPC's numbers.
  const absl::Status status(static_cast<absl::StatusCode>(info.code),
                            absl::string_view(info.text.data(), info.text.size()));
  const std::string hint(info.next_step);
  switch (error) {
    case ClientError::kRequestTooLarge:
      return JsonError(413, status, hint);
    case ClientError::kNoSpace:
      return JsonError(507, status, hint);
    case ClientError::kNotSupportedForLearner:
      return JsonError(503, status, hint);
    default:
      return JsonError(status, hint);
  }
}

HttpResponse TooManyWaiting(size_t limit) {
  return JsonError(absl::ResourceExhaustedError("too many requests wait at this member (limit " +
                                                std::to_string(limit) + ")"),
                   "ask another member");
}

HttpResponse AnswerOfKey(const KvRead& read, const mvccpb::KeyValue* kv, int64_t revision) {
  HttpResponse response;
  if (kv == nullptr) {
    response = JsonError(absl::NotFoundError("there is no such key"),
                         "PUT makes one; /kv/PREFIX?keys lists those there are");
  } else {
    const bool known = read.if_none_match && read.if_none_match->Matches(kv->mod_revision());
    response.status = known ? 304 : 200;
    response.content_type = known ? "" : "application/octet-stream";
    if (!known) response.body = kv->value();
    response.headers = {{"etag", TagOf(kv->mod_revision())},
                        {"x-cairn-create-revision", std::to_string(kv->create_revision())},
                        {"x-cairn-mod-revision", std::to_string(kv->mod_revision())},
                        {"x-cairn-version", std::to_string(kv->version())}};
    if (kv->lease() != 0) response.headers.emplace_back("x-cairn-lease", LeaseText(kv->lease()));
  }
  response.headers.emplace_back("cache-control", "no-cache");  // ask again, by the tag
  response.headers.emplace_back("x-cairn-revision", std::to_string(revision));
  return response;
}

std::shared_ptr<void> KvDoor::BeginWaiting(const Caller& caller) {
  if (!caller.HasRoom(&Usage::long_polls, *waiting_, options_.max_waiting)) return nullptr;
  ++*waiting_;
  return {waiting_.get(), [waiting = waiting_](void*) { --*waiting; }};
}

void KvDoor::Get(const HttpRequest& request, HttpReply reply) {
  absl::StatusOr<KvRead> read = ParseKvRead(request);
  if (!read.ok()) return reply(JsonError(read.status(), "docs/reference/http.md describes what /kv takes"));
  if (!read->stale && kernel().role() == MemberRole::kLearner && read->kind != KvRead::Kind::kEvents) {
    return reply(AnswerOfError(ClientError::kNotSupportedForLearner));
  }
  switch (read->kind) {
    case KvRead::Kind::kKeys:
    case KvRead::Kind::kPrefix:
      return ServeKvListing(kernel(), *std::move(read), std::move(reply));
    case KvRead::Kind::kEvents:
      return Watch(*std::move(read), std::move(reply));
    case KvRead::Kind::kValue:
    case KvRead::Kind::kWait:
      return Read(*std::move(read), std::move(reply));
  }
}

// The hub checks the caller too, but only after the head of the stream has said 200.
void KvDoor::Watch(KvRead read, HttpReply reply) {
  std::vector<storage::OwnedNeed> needs;
  needs.emplace_back(storage::Need{storage::Need::Kind::kRead, read.range.key, read.range.range_end});
  kernel().Authorize(reply.caller(), std::move(needs),
                     [self = shared_from_this(), read = std::move(read),
                      reply = std::move(reply)](const absl::Status& status) mutable {
                       if (!status.ok()) return reply(JsonError(status));
                       const ClientError refusal = reply.caller().TakeWatch().refusal;
                       if (refusal != ClientError::kOk) return reply(AnswerOfError(refusal));
                       auto place = self->BeginWaiting(reply.caller());
                       if (!place) return reply(TooManyWaiting(self->options().max_waiting));
                       ServeKvEvents(self->kernel(), read, std::move(place), std::move(reply));
                     });
}

void KvDoor::Read(KvRead read, HttpReply reply) {
  etcdserverpb::RangeRequest range;
  range.set_key(read.range.key);
  range.set_serializable(read.stale);
  range.set_revision(read.revision);
  kernel().Range(
      reply.caller(), std::move(range),
      [self = shared_from_this(), read = std::move(read),
       reply = std::move(reply)](storage::Result&& result) mutable {
        if (result.error != ClientError::kOk) return reply(AnswerOfError(result.error));
        etcdserverpb::RangeResponse found;
        CAIRN_CHECK(found.ParseFromString(result.body)) << "a range is answered with a RangeResponse";
        const mvccpb::KeyValue* kv = found.kvs().empty() ? nullptr : &found.kvs(0);
        const int64_t revision = result.revision.value();
        if (read.kind == KvRead::Kind::kValue) return reply(AnswerOfKey(read, kv, revision));
        auto place = self->BeginWaiting(reply.caller());
        if (!place) return reply(TooManyWaiting(self->options().max_waiting));
        WaitForKey(self->kernel(), std::move(read), kv, revision, std::move(place), std::move(reply));
      });
}

void KvDoor::AddTo(HttpRouter& router) {
  const auto add = [&router](const char* method, HttpHandler handler, size_t max_body) {
    router.Add(method, "/kv/*", Rule::kKeys, std::move(handler), max_body);
  };
  const auto self = shared_from_this();
  add(
      "GET", [self](const HttpRequest& request, HttpReply reply) { self->Get(request, std::move(reply)); },
      HttpRouter::kDefaultMaxBodyBytes);
  add(
      "PUT",
      [self](const HttpRequest& request, HttpReply reply) { ServeKvPut(*self, request, std::move(reply)); },
      options_.max_value_bytes);
  add(
      "DELETE",
      [self](const HttpRequest& request, HttpReply reply) {
        ServeKvDelete(*self, request, std::move(reply));
      },
      HttpRouter::kDefaultMaxBodyBytes);
}

}  // namespace cairn::server
