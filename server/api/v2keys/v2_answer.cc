#include "server/api/v2keys/v2_answer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace cairn::server {
namespace {

struct KnownError {
  int code;
  int status;
  const char* message;
};

// etcd's (server/etcdserver/api/v2error); all else is 400.
constexpr KnownError kErrors[] = {
    {100, 404, "Key not found"},
    {101, 412, "Compare failed"},
    {102, 403, "Not a file"},
    {104, 400, "Not a directory"},
    {105, 412, "Key already exists"},
    {107, 400, "Root is read only"},
    {108, 403, "Directory not empty"},
    {201, 400, "PrevValue is Required in POST form"},
    {202, 400, "The given TTL in POST form is not a number"},
    {203, 400, "The given index in POST form is not a number"},
    {209, 400, "Invalid field"},
    {210, 400, "Invalid POST form"},
    {211, 400, "Value provided on refresh"},
    {212, 400, "A TTL must be provided on refresh"},
    {300, 500, "Raft Internal Error"},
    {301, 500, "During Leader Election"},
    {400, 400, "watcher is cleared due to etcd recovery"},
    {401, 400, "The event in requested index is outdated and cleared"},
};

const KnownError& Known(int code) {
  for (const KnownError& error : kErrors) {
    if (error.code == code) return error;
  }
  static constexpr KnownError kOther = {300, 500, "Raft Internal Error"};
  return kOther;
}

}  // namespace

int64_t WallMs() { return absl::ToUnixMillis(absl::Now()); }

JsonWriter& BeginV2Node(const internal::V2Node& node, int64_t now_ms, JsonWriter& json) {
  json.BeginObject();
  if (node.path() != "/") json.Open(R"("key":)").String(node.path());
  if (node.dir()) json.Name("dir").Bool(true);
  if (node.has_value()) json.Open(R"("value":)").String(node.value());
  if (node.expires_ms() != 0) {
    const int64_t left_ms = node.expires_ms() - now_ms;
    json.Name("expiration")
        .String(absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(node.expires_ms()),
                                 absl::UTCTimeZone()));
    json.Name("ttl").Number(std::max<int64_t>((left_ms + 999) / 1000, 1));
  }
  if (node.modified() != 0) json.Open(R"("modifiedIndex":)").Number(node.modified());
  if (node.created() != 0) json.Open(R"("createdIndex":)").Number(node.created());
  return json;
}

std::string V2ChangeText(std::string_view action, const internal::V2Node* node,
                         const internal::V2Node* previous) {
  const int64_t now_ms = WallMs();
  JsonWriter json;
  json.BeginObject().Name("action").String(action);
  if (node != nullptr) BeginV2Node(*node, now_ms, json.Name("node")).EndObject();
  if (previous != nullptr) BeginV2Node(*previous, now_ms, json.Name("prevNode")).EndObject();
  return json.EndObject().Take("\n");
}

std::string V2Text(const V2Json& json) {
  // Values need not be UTF-8; JSON has to be.
  return json.dump(-1, ' ', false, V2Json::error_handler_t::replace) + "\n";
}

HttpResponse V2Head(Kernel& kernel, int64_t index) {
  HttpResponse response;
  response.content_type = "application/json";
  response.headers = {{"X-Etcd-Cluster-Id", absl::StrCat(absl::Hex(kernel.cluster_id()))},
                      {"X-Etcd-Index", std::to_string(index)},
                      {"X-Raft-Index", std::to_string(kernel.store_status().applied_index().value())},
                      {"X-Raft-Term", std::to_string(kernel.term().value())}};
  return response;
}

HttpResponse V2Answer(Kernel& kernel, int status, std::string text, int64_t index) {
  HttpResponse response = V2Head(kernel, index);
  response.status = status;
  response.body = std::move(text);
  return response;
}

HttpResponse V2ErrorAnswer(Kernel& kernel, const V2Error& error, int64_t index) {
  const KnownError& known = Known(error.code);
  return V2Answer(
      kernel, known.status,
      V2Text(
          {{"errorCode", known.code}, {"message", known.message}, {"cause", error.cause}, {"index", index}}),
      index);
}

HttpResponse V2ErrorAnswer(Kernel& kernel, ClientError error) {
  const int64_t index = kernel.store_status().revision().value();
  const std::string_view text = InfoOf(error).text;
  return V2ErrorAnswer(kernel, V2Error{error == ClientError::kNoLeader ? 301 : 300, std::string(text)},
                       index);
}

}  // namespace cairn::server
