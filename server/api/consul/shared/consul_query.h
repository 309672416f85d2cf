// What all reads of Consul's API may be asked with: consistency, and a blocking query's index and wait.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_QUERY_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_QUERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/errors.h"
#include "server/api/consul/shared/consul_instance.h"
#include "server/loop/ports.h"
#include "server/wire/http/http_message.h"
#include "server/wire/http/http_reply.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct ConsulQuery {
  bool stale = false;
  bool consistent = false;
  int64_t index = 0;    // wait for a change after it; 0: answer at once
  absl::Duration wait;  // at most, with the jitter
  std::string filter;   // for ConsulFilter; empty: none
};

// The answer, where the query is wrong or asks for what is not served.
std::optional<HttpResponse> ParseConsulQuery(const HttpRequest& request, const std::string& datacenter,
                                             Random& random, ConsulQuery* query);
// The same for ?wait alone.
std::optional<HttpResponse> ParseConsulWait(const HttpRequest& request, Random& random, absl::Duration* wait);

// True if the instance has the tag of each ?tag, in any case.
bool HasConsulTags(const cairn::v1::Instance& instance, const HttpRequest& request);

// Whether the parameter is there, whatever its value.
bool HasQuery(const HttpRequest& request, std::string_view name);

bool HasDoubledSlashes(const HttpRequest& request);
// The rest of the path, with single slashes.
std::string MergedKeyOf(const HttpRequest& request);

// nullopt: the body is no JSON object; ConsulNoObject says so.
std::optional<ConsulJson> ParseConsulObject(const std::string& body);
// Discarded: it is no JSON, or exceeds the limits that ConsulJsonLimits names for a refusal.
ConsulJson ParseConsulJson(const std::string& body);
std::string ConsulJsonLimits();
HttpResponse ConsulNoObject();
// Of a field, whatever the case of its name; empty: it is not there, or no text.
std::string ConsulTextOf(const ConsulJson& object, std::string_view name);

// Turns a check's output into a note that the registry accepts: it replaces control characters and invalid
// UTF-8, and cuts the rest to length. A report must never fail because of its output.
std::string NoteOf(std::string_view output);

// X-Consul-Index, -KnownLeader, -LastContact.
void AddConsulHeaders(storage::Revision index, bool known_leader, int64_t age_ms, HttpResponse* response);

// --- Answers ---

// Bytes that are not UTF-8 become U+FFFD.
std::string ConsulText(const ConsulJson& json);
HttpResponse ConsulAnswerOfText(std::string json);
HttpResponse ConsulAnswer(const ConsulJson& json);
HttpResponse AnswerToAgent(std::string message, int status = 200);  // a serialized message
HttpResponse ConsulDone();                                          // without a body
HttpResponse ConsulError(const absl::Status& status);
// Answers without a body, or with the error.
absl::AnyInvocable<void(absl::Status)> ReplyToConsul(HttpReply reply);
absl::Status UnknownConsulCheck(const std::string& check);
absl::Status UnknownConsulService(const std::string& id);
// What the kernel or the store answered, for ConsulError.
absl::Status ConsulStatusOf(ClientError error);
// Refuses a request for a peer, or for another namespace or partition than the default.
std::optional<HttpResponse> RefuseTenants(const HttpRequest& request);
// The same, and also for another datacenter than ours.
std::optional<HttpResponse> RefuseDatacenter(const HttpRequest& request, const std::string& datacenter);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_QUERY_H_
