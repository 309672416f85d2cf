#include "server/api/registry/plain_registry.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/ip/address.hpp"
#include "common/absl_view.h"
#include "nlohmann/json.hpp"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

using cairn::v1::DeregisterRequest;
using cairn::v1::DeregisterResponse;
using cairn::v1::DiscoverRequest;
using cairn::v1::DiscoverResponse;
using cairn::v1::Instance;
using cairn::v1::PickRequest;
using cairn::v1::PickResponse;
using cairn::v1::RegisterRequest;
using cairn::v1::RegisterResponse;
using Json = nlohmann::ordered_json;

constexpr int kRemovalsACall = 1000;
constexpr std::string_view kRegisterForm =
    "send {\"name\": \"NAME\", \"address\": \"HOST\"} or \"HOST:PORT\" as JSON";

HttpResponse JsonAnswer(const Json& json) {
  HttpResponse response =
      HttpResponse::Text(200, json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n");
  response.content_type = "application/json";
  return response;
}

bool IsIpv6(std::string_view text) {
  boost::system::error_code error;
  return boost::asio::ip::make_address(std::string(text), error).is_v6() && !error;
}

// --- POST /register ---

// The text of a field, or why there is none.
absl::StatusOr<std::string> TextField(const nlohmann::json& json, const char* name) {
  const auto found = json.find(name);
  if (found == json.end()) return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is missing"));
  if (!found->is_string()) return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a text"));
  return found->get<std::string>();
}

absl::StatusOr<Instance> InstanceOfBody(const std::string& body) {
  // Its fields are sorted: to find one among very many takes no time.
  const auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) return absl::InvalidArgumentError("the body is not JSON");
  if (!json.is_object()) return absl::InvalidArgumentError("the body is not a JSON object");
  absl::StatusOr<std::string> name = TextField(json, "name");
  if (!name.ok()) return name.status();
  absl::StatusOr<std::string> address = TextField(json, "address");
  if (!address.ok()) return address.status();
  return InstanceOfAddress(*name, *address);
}

void ServeRegister(Registry& registry, const HttpRequest& request, HttpReply reply) {
  const absl::StatusOr<Instance> instance = InstanceOfBody(request.body);
  if (!instance.ok()) return reply(JsonError(instance.status(), std::string(kRegisterForm)));
  const Json answer = {{"name", instance->service()}, {"address", AddressOfInstance(*instance)}};
  RegisterRequest call;
  *call.add_instances() = *instance;
  registry.Register(reply.caller(), std::move(call),
                    [answer, reply = std::move(reply)](absl::StatusOr<RegisterResponse> done) mutable {
                      absl::Status status = done.status();
                      if (done.ok() && done->results_size() == 1 && done->results(0).code() != 0) {
                        status = absl::Status(static_cast<absl::StatusCode>(done->results(0).code()),
                                              done->results(0).error());
                      }
                      if (!status.ok()) return reply(JsonError(status));
                      reply(JsonAnswer(answer));
                    });
}

// --- GET /discover/NAME ---

void AnswerDiscover(const std::string& name, const absl::StatusOr<PickResponse>& picked, HttpReply reply) {
  if (absl::IsNotFound(picked.status())) {
    return reply(JsonError(absl::NotFoundError("no address is registered for \"" + name + "\""),
                           "POST /register adds one"));
  }
  if (absl::IsFailedPrecondition(picked.status())) {
    return reply(JsonError(absl::UnavailableError(picked.status().message()),
                           "GET /v1/registry/discover?service=NAME shows their states"));
  }
  if (!picked.ok()) return reply(JsonError(picked.status()));
  HttpResponse response = JsonAnswer({{"address", AddressOfInstance(picked->instance())}});
  if (const uint64_t age_ms = picked->header().age_ms(); age_ms > 0) {
    response.headers.emplace_back("x-cairn-stale-ms", std::to_string(age_ms));
  }
  reply(std::move(response));
}

// With what this member has.
void ServeStale(Registry& registry, const std::string& name, HttpReply reply) {
  PickRequest call;
  call.set_service(name);
  registry.Pick(reply.caller(), std::move(call),
                [name, reply = std::move(reply)](absl::StatusOr<PickResponse> picked) mutable {
                  AnswerDiscover(name, picked, std::move(reply));
                });
}

void ServeDiscover(Registry& registry, const std::function<bool()>& has_leader, const std::string& name,
                   HttpReply reply) {
  PickRequest call;
  call.set_service(name);
  call.set_linearizable(true);
  registry.Pick(
      reply.caller(), std::move(call),
      [&registry, has_leader, name, reply = std::move(reply)](absl::StatusOr<PickResponse> picked) mutable {
        const bool failed = absl::IsUnavailable(picked.status()) || absl::IsDeadlineExceeded(picked.status());
        // Where there is a leader, this member is behind: what it has is no answer.
        if (!failed || has_leader()) return AnswerDiscover(name, picked, std::move(reply));
        ServeStale(registry, name, std::move(reply));
      });
}

// --- DELETE /unregister/NAME ---

// One call's removals, in parts that one call of the registry takes.
class Unregistering : public std::enable_shared_from_this<Unregistering> {
 public:
  Unregistering(Registry& registry, std::string name, std::string address, HttpReply reply)
      : registry_(registry), name_(std::move(name)), address_(std::move(address)), reply_(std::move(reply)) {}

  void Start() {
    registry_.AuthorizeWrite(reply_.caller(), /*name_space=*/"", name_,
                             [self = shared_from_this()](const absl::Status& allowed) {
                               if (!allowed.ok()) return self->reply_(JsonError(allowed));
                               self->FindInstances();
                             });
  }

 private:
  void FindInstances() {
    DiscoverRequest call;
    call.set_service(name_);
    registry_.Discover(reply_.caller(), std::move(call),
                       [self = shared_from_this()](absl::StatusOr<DiscoverResponse> found) {
                         if (!found.ok()) return self->reply_(JsonError(found.status()));
                         for (const Instance& instance : found->instances()) {
                           if (self->address_.empty() || AddressOfInstance(instance) == self->address_) {
                             self->ids_.emplace_back(instance.id(), instance.generation());
                           }
                         }
                         self->RemoveSome();
                       });
  }

  void RemoveSome() {
    if (ids_.empty()) return Answer();
    DeregisterRequest call;
    while (!ids_.empty() && call.instances_size() < kRemovalsACall) {
      cairn::v1::InstanceId* id = call.add_instances();
      id->set_service(name_);
      id->set_id(std::move(ids_.back().first));
      id->set_generation(ids_.back().second);
      ids_.pop_back();
    }
    const int asked = call.instances_size();
    registry_.Deregister(reply_.caller(), std::move(call),
                         [self = shared_from_this(), asked](absl::StatusOr<DeregisterResponse> done) {
                           if (!done.ok()) return self->reply_(JsonError(done.status()));
                           self->removed_ += asked - done->not_found_size();
                           self->RemoveSome();
                         });
  }

  void Answer() {
    if (removed_ > 0) return reply_(JsonAnswer({{"name", name_}, {"removed", removed_}}));
    reply_(JsonError(absl::NotFoundError(address_.empty() ? "no address is registered for \"" + name_ + "\""
                                                          : "\"" + address_ + "\" is not registered for \"" +
                                                                name_ + "\""),
                     "nothing was there to be removed"));
  }

  Registry& registry_;
  const std::string name_;
  const std::string address_;
  HttpReply reply_;
  std::vector<std::pair<std::string, int64_t>> ids_;
  int removed_ = 0;
};

}  // namespace

std::string IdPartOfAddress(std::string_view address) {
  return (address.starts_with(':') ? "0" : "") + std::string(address);  // ::1 and 0::1 are the same
}

absl::StatusOr<Instance> InstanceOfAddress(std::string_view name, std::string_view address) {
  std::string_view host = address;
  std::string_view port;
  if (address.starts_with('[')) {
    const size_t end = address.find(']');
    if (end == std::string_view::npos || !IsIpv6(address.substr(1, end - 1)) ||
        (end + 1 < address.size() && address[end + 1] != ':')) {
      return absl::InvalidArgumentError(
          absl::StrCat("address \"", ToAbsl(address), "\" is not [IPv6] or [IPv6]:PORT"));
    }
    host = address.substr(1, end - 1);
    if (end + 1 < address.size()) port = address.substr(end + 2);
    if (end + 1 < address.size() && port.empty()) port = "?";
  } else if (!IsIpv6(address)) {
    const size_t colon = address.rfind(':');
    if (colon != std::string_view::npos) {
      host = address.substr(0, colon);
      port = address.substr(colon + 1);
      if (port.empty()) port = "?";
    }
  }
  Instance instance;
  instance.set_service(std::string(name));
  instance.set_address(std::string(host));
  instance.set_id(IdPartOfAddress(host));
  if (port.empty()) return instance;
  uint32_t number = 0;
  if (!absl::SimpleAtoi(ToAbsl(port), &number) || number == 0 || number > 65535 ||
      std::to_string(number) != port) {
    return absl::InvalidArgumentError(
        absl::StrCat("address \"", ToAbsl(address), "\" has no port from 1 to 65535 behind its last colon"));
  }
  instance.add_ports()->set_number(number);
  const bool v6 = host.find(':') != std::string_view::npos;
  absl::StrAppend(instance.mutable_id(), v6 ? "/" : ":", number);
  return instance;
}

std::string AddressOfInstance(const Instance& instance) {
  if (instance.ports().empty()) return instance.address();
  const bool v6 = instance.address().find(':') != std::string::npos;
  return absl::StrCat(v6 ? "[" : "", instance.address(), v6 ? "]:" : ":", instance.ports(0).number());
}

void RegisterPlainRegistry(HttpRouter& router, Registry& registry, std::function<bool()> has_leader,
                           std::function<bool()> leader_is_lost) {
  router.Add("POST", "/register", Rule::kServiceWrite,
             [&registry](const HttpRequest& request, HttpReply reply) {
               ServeRegister(registry, request, std::move(reply));
             });
  router.Add("GET", "/discover/*", Rule::kServiceRead,
             [&registry, has_leader = std::move(has_leader), leader_is_lost = std::move(leader_is_lost)](
                 const HttpRequest& request, HttpReply reply) {
               if (leader_is_lost()) return ServeStale(registry, request.below, std::move(reply));
               ServeDiscover(registry, has_leader, request.below, std::move(reply));
             });
  router.Add("DELETE", "/unregister/*", {Rule::kServiceWrite, kNeverLimited},
             [&registry](const HttpRequest& request, HttpReply reply) {
               const std::string* address = request.Query("address");
               // A script's variable that is not set must not take all of them away.
               if (address != nullptr && address->empty()) {
                 return reply(JsonError(absl::InvalidArgumentError("?address= names no address"),
                                        "leave it out to take all addresses away"));
               }
               std::make_shared<Unregistering>(registry, request.below, address == nullptr ? "" : *address,
                                               std::move(reply))
                   ->Start();
             });
}

}  // namespace cairn::server
