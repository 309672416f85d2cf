// /v1/txn
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/keys/key_json.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

using internal::ConsulOp;
using internal::ConsulVerb;

constexpr size_t kMaxOps = 128;  // Consul's
// Consul's limit is on values; here they arrive as base64 with all else around them.
constexpr size_t kMaxBodyBytes = 1 << 20;

constexpr std::array<std::pair<std::string_view, ConsulVerb>, 13> kVerbs = {{
    {"set", internal::CONSUL_VERB_SET},
    {"cas", internal::CONSUL_VERB_CAS},
    {"lock", internal::CONSUL_VERB_LOCK},
    {"unlock", internal::CONSUL_VERB_UNLOCK},
    {"get", internal::CONSUL_VERB_GET},
    {"get-or-empty", internal::CONSUL_VERB_GET_OR_EMPTY},
    {"get-tree", internal::CONSUL_VERB_GET_TREE},
    {"check-index", internal::CONSUL_VERB_CHECK_INDEX},
    {"check-session", internal::CONSUL_VERB_CHECK_SESSION},
    {"check-not-exists", internal::CONSUL_VERB_CHECK_NOT_EXISTS},
    {"delete", internal::CONSUL_VERB_DELETE},
    {"delete-tree", internal::CONSUL_VERB_DELETE_TREE},
    {"delete-cas", internal::CONSUL_VERB_DELETE_CAS},
}};

absl::Status WrongTxn(std::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat("Failed to parse body: ", std::string(what)));
}

absl::Status ReadTxnText(const ConsulJson& object, std::string_view name, std::string* text) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_string()) return WrongTxn(std::string(name) + " must be a string");
  *text = field->get<std::string>();
  return absl::OkStatus();
}

absl::Status ReadTxnNumber(const ConsulJson& object, std::string_view name, uint64_t* number) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_number_unsigned()) return WrongTxn(std::string(name) + " must be a whole number, 0 or more");
  *number = field->get<uint64_t>();
  return absl::OkStatus();
}

absl::Status ReadOp(const ConsulJson& json, ConsulOp* op) {
  const ConsulJson* kv = FindField(json, "KV");
  if (kv == nullptr || !kv->is_object()) {
    return WrongTxn(
        "each operation is an object with KV; those on nodes, services and checks are not served");
  }
  std::string verb;
  std::string value;
  uint64_t flags = 0;
  uint64_t index = 0;
  for (const auto& [name, text] : {std::pair("Verb", &verb), std::pair("Key", op->mutable_key()),
                                   std::pair("Value", &value), std::pair("Session", op->mutable_session())}) {
    if (absl::Status status = ReadTxnText(*kv, name, text); !status.ok()) return status;
  }
  if (absl::Status status = ReadTxnNumber(*kv, "Flags", &flags); !status.ok()) return status;
  if (absl::Status status = ReadTxnNumber(*kv, "Index", &index); !status.ok()) return status;
  if (!absl::Base64Unescape(value, op->mutable_value())) {
    return WrongTxn("the Value of key \"" + op->key() + "\" is not base64");
  }
  op->set_flags(flags);
  op->set_index(index);
  const auto known =
      std::find_if(kVerbs.begin(), kVerbs.end(), [&](const auto& one) { return one.first == verb; });
  if (known != kVerbs.end()) {
    op->set_verb(known->second);
  } else {
    op->set_unknown_verb(verb);
  }
  return absl::OkStatus();
}

HttpResponse TxnResponse(const internal::ConsulResult& result) {
  if (result.errors().empty()) {
    JsonWriter json;
    json.BeginObject().Name("Results").BeginList();
    for (const internal::ConsulEntry& entry : result.entries())
      WriteConsulKey(entry, json.BeginObject().Name("KV")).EndObject();
    return ConsulAnswerOfText(json.EndList().Name("Errors").Null().EndObject().Take());
  }
  ConsulJson errors = ConsulJson::array();
  for (const internal::ConsulOpError& error : result.errors())
    errors.push_back({{"OpIndex", error.op()}, {"What", error.what()}});
  HttpResponse response = ConsulAnswer({{"Results", nullptr}, {"Errors", std::move(errors)}});
  response.status = 409;
  return response;
}

void AnswerTxn(rpc::RequestWorker* worker, internal::ConsulResult result, HttpReply reply) {
  constexpr int kEntriesOnLoop = 1'000;
  if (worker == nullptr || result.entries_size() <= kEntriesOnLoop) return reply(TxnResponse(result));
  const auto response = std::make_shared<HttpResponse>();
  const Caller caller = reply.WaitingCaller();
  // The transaction has had its effect, so the worker must not refuse its answer.
  worker->Run(
      caller, /*bytes=*/0,
      [response, result = std::move(result)] {
        *response = TxnResponse(result);
        return absl::OkStatus();
      },
      [response, reply = std::move(reply)](const absl::Status& status) mutable {
        reply(status.ok() ? std::move(*response) : ConsulError(status));
      });
}

}  // namespace

void ConsulStore::Txn(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  const ConsulJson body = ParseConsulJson(request.body);
  if (!body.is_array())
    return reply(ConsulError(WrongTxn("a JSON list of operations is wanted, " + ConsulJsonLimits())));
  if (body.size() > kMaxOps) {
    return reply(HttpResponse::Text(413, "Transaction contains too many operations (" +
                                             std::to_string(body.size()) + " > " + std::to_string(kMaxOps) +
                                             ")"));
  }
  internal::ConsulCommand command;
  for (const ConsulJson& json : body) {
    internal::ConsulOp* op = command.mutable_txn()->add_ops();
    if (const absl::Status status = ReadOp(json, op); !status.ok()) return reply(ConsulError(status));
    op->set_spares_rooted_keys(op->verb() == internal::CONSUL_VERB_DELETE_TREE &&
                               op->key().find_first_not_of('/') == std::string::npos);
  }
  command.mutable_txn();  // of no operations is one too
  Propose(reply.caller(), std::move(command),
          [self = shared_from_this(), reply = std::move(reply)](absl::StatusOr<Result> done) mutable {
            if (!done.ok()) return reply(ConsulError(done.status()));
            AnswerTxn(self->options_.worker, *std::move(done), std::move(reply));
          });
}

void ConsulStore::AddTxn(HttpRouter& router) {
  router.Add(
      "PUT", "/v1/txn", Rule::kKeys,
      [self = shared_from_this()](const HttpRequest& request, HttpReply reply) {
        self->Txn(request, std::move(reply));
      },
      kMaxBodyBytes);
}

}  // namespace cairn::server
