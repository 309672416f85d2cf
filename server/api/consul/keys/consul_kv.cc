// /v1/kv
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/keys/doubled_slashes.h"
#include "server/api/consul/keys/key_json.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using storage::Space;

constexpr size_t kMaxValueBytes = 512 << 10;  // Consul's

HttpResponse MissingKey() { return HttpResponse::Text(400, "Missing key name\n"); }

// Those of the parameters that cannot stand together.
std::optional<HttpResponse> RefuseConflict(const HttpRequest& request,
                                           std::initializer_list<std::string_view> names) {
  std::string given;
  int count = 0;
  for (const std::string_view name : names) {
    if (!HasQuery(request, name)) continue;
    given.append(count++ == 0 ? "" : "&").append(name);
  }
  if (count < 2) return std::nullopt;
  return HttpResponse::Text(400, "Conflicting flags: " + given + "\n");
}

// False: it is there and no number. Left alone where it is not there.
bool ReadQueryNumber(const HttpRequest& request, std::string_view name, uint64_t* number) {
  const std::string* text = request.Query(name);
  return text == nullptr || absl::SimpleAtoi(*text, number);
}

HttpResponse NoNumber(std::string_view name) {
  return HttpResponse::Text(
      400, "?" + std::string(name) + " must be a whole number from 0 to 18446744073709551615\n");
}

// Consul's keys never begin with a slash. Those of Kubernetes and of most other users of etcd do.
etcdserverpb::TxnRequest DeletionOfAllUnrootedKeys() {
  const std::string open_end(1, '\0');
  etcdserverpb::TxnRequest txn;
  for (const auto& [from, to] :
       {std::pair<std::string, std::string>{open_end, "/"}, {storage::EndOfPrefix("/"), open_end}}) {
    etcdserverpb::DeleteRangeRequest* range = txn.add_success()->mutable_request_delete_range();
    range->set_key(from);
    range->set_range_end(to);
  }
  return txn;
}

HttpResponse NotFound() {
  HttpResponse response;
  response.status = 404;
  response.content_type = "";
  return response;
}

HttpResponse RawValue(const std::string& value) {
  HttpResponse response = HttpResponse::Text(200, value);
  response.content_type = "text/plain";
  // A browser is to make nothing of what anybody may have put.
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  response.headers.emplace_back("Content-Security-Policy", "sandbox");
  return response;
}

HttpResponse ShowKeys(const HttpRequest& request, const std::vector<ConsulRow>& rows) {
  const auto first = std::ranges::find(rows, Space::kEtcd, &ConsulRow::space);
  if (first == rows.end()) return NotFound();
  if (HasQuery(request, "raw") && !HasQuery(request, "recurse")) return RawValue(*first->value.bytes);
  constexpr size_t kBytesAroundKey = 100;
  size_t bytes = 0;
  for (const ConsulRow& row : rows)
    bytes += kBytesAroundKey + row.key.size() + row.value.bytes->size() * 4 / 3;
  JsonWriter json;
  json.Reserve(bytes);
  json.BeginList();
  VisitConsulKeys(rows, [&json](const internal::ConsulEntry& entry) { WriteConsulKey(entry, json); });
  return ConsulAnswerOfText(json.EndList().Take());
}

// ?keys: names alone; with a separator only up to the first one behind the prefix, each such name once.
HttpResponse ShowNames(const HttpRequest& request, const std::vector<ConsulRow>& rows) {
  const std::string* separator = request.Query("separator");
  if (separator == nullptr) separator = request.Query("seperator");  // as older clients have it
  if (rows.empty() && !request.below.empty()) return NotFound();
  JsonWriter json;
  json.BeginList();
  std::optional<std::string_view> last;
  for (const ConsulRow& row : rows) {
    std::string_view name = row.key;
    if (separator != nullptr && !separator->empty()) {
      const size_t at = name.find(*separator, request.below.size());
      if (at != std::string::npos) name = name.substr(0, at + separator->size());
      if (name == last) continue;
    }
    json.String(name);
    last = name;
  }
  return ConsulAnswerOfText(json.EndList().Take());
}

}  // namespace

void ConsulStore::GetKey(const HttpRequest& request, const std::vector<std::string>& keys, HttpReply reply) {
  const bool names_only = HasQuery(request, "keys");
  const bool single = !names_only && !HasQuery(request, "recurse");
  StoreReads::Scopes scopes;
  for (const std::string& key : keys) {
    if (single && key.empty()) return reply(MissingKey());
    scopes.push_back({.space = Space::kEtcd, .prefix = key, .single = single, .values = !names_only});
    if (!names_only)
      scopes.push_back({.space = Space::kSystem, .prefix = storage::ConsulMarkKey(key), .single = single});
  }
  StoreReads::RenderRows show = names_only ? ShowNames : ShowKeys;
  if (keys.size() > 1) show = ShowOneSpelling(std::move(show));
  reads_->Serve(request, std::move(scopes), std::move(show), std::move(reply));
}

void ConsulStore::ProposeOne(internal::ConsulOp op, HttpReply reply) {
  internal::ConsulCommand command;
  *command.mutable_txn()->add_ops() = std::move(op);
  Propose(reply.caller(), std::move(command),
          [reply = std::move(reply)](absl::StatusOr<Result> done) mutable {
            if (!done.ok()) return reply(ConsulError(done.status()));
            if (done->errors().empty()) return reply(ConsulAnswer(true));
            if (done->errors(0).refused()) return reply(ConsulAnswer(false));
            reply(HttpResponse::Text(500, done->errors(0).what() + "\n"));
          });
}

void ConsulStore::PutKey(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  if (request.below.empty()) return reply(MissingKey());
  if (auto refused = RefuseConflict(request, {"cas", "acquire", "release"}))
    return reply(*std::move(refused));
  internal::ConsulOp op;
  op.set_key(request.below);
  op.set_value(request.body);
  uint64_t flags = 0;
  if (!ReadQueryNumber(request, "flags", &flags)) return reply(NoNumber("flags"));
  op.set_flags(flags);
  op.set_verb(internal::CONSUL_VERB_SET);
  if (HasQuery(request, "cas")) {
    uint64_t index = 0;
    if (!ReadQueryNumber(request, "cas", &index)) return reply(NoNumber("cas"));
    op.set_verb(internal::CONSUL_VERB_CAS);
    op.set_index(index);
  } else if (const std::string* acquirer = request.Query("acquire")) {
    op.set_verb(internal::CONSUL_VERB_LOCK);
    op.set_session(*acquirer);
  } else if (const std::string* holder = request.Query("release")) {
    op.set_verb(internal::CONSUL_VERB_UNLOCK);
    op.set_session(*holder);
  }
  ProposeOne(std::move(op), std::move(reply));
}

void ConsulStore::DeleteKey(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  if (auto refused = RefuseConflict(request, {"recurse", "cas"})) return reply(*std::move(refused));
  const bool recurse = HasQuery(request, "recurse");
  if (request.below.empty() && !recurse) return reply(MissingKey());
  if (recurse && request.below == "/")
    return reply(HttpResponse::Text(
        400, "the prefix is only a slash: if you mean that, run cairn del --prefix / --yes\n"));
  if (HasQuery(request, "cas")) {
    internal::ConsulOp op;
    uint64_t index = 0;
    if (!ReadQueryNumber(request, "cas", &index)) return reply(NoNumber("cas"));
    op.set_verb(internal::CONSUL_VERB_DELETE_CAS);
    op.set_key(request.below);
    op.set_index(index);
    return ProposeOne(std::move(op), std::move(reply));
  }
  ++changes_;
  // What Consul knows of a key goes with it, by whichever door.
  internal::Command command;
  if (request.below.empty()) {
    *command.mutable_txn() = DeletionOfAllUnrootedKeys();
  } else {
    command.mutable_delete_range()->set_key(request.below);
    if (recurse) command.mutable_delete_range()->set_range_end(storage::EndOfPrefix(request.below));
  }
  options_.kernel->Propose(reply.caller(), std::move(command),
                           [reply = std::move(reply)](storage::Result&& result) mutable {
                             if (result.error != ClientError::kOk)
                               return reply(ConsulError(ConsulStatusOf(result.error)));
                             reply(ConsulAnswer(true));
                           });
}

void ConsulStore::GetMergedKey(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  FindKeySpelling(
      options_, caller, request,
      [self = shared_from_this(), request = request, reply = std::move(reply)](KeySpelling found) mutable {
        const std::string merged = MergedKeyOf(request);
        // A blocking query must end when either key appears.
        if (found == KeySpelling::kNeither)
          return self->GetKey(request, {request.below, merged}, std::move(reply));
        if (found != KeySpelling::kAsked) {
          // Waiting reads with the same path share one answer.
          request.path = "/v1/kv/" + merged;
          request.below = merged;
        }
        self->GetKey(request, {request.below}, std::move(reply));
      });
}

HttpHandler ConsulStore::KeyWriter(void (ConsulStore::*write)(const HttpRequest&, HttpReply)) {
  return [self = shared_from_this(), write](const HttpRequest& request, HttpReply reply) {
    if (!HasDoubledSlashes(request)) return ((*self).*write)(request, std::move(reply));
    const Caller caller = reply.caller();
    FindKeySpelling(
        self->options_, caller, request,
        [self, write, request, reply = std::move(reply)](KeySpelling found) mutable {
          if (found != KeySpelling::kMerged) return ((*self).*write)(request, std::move(reply));
          reply(HttpResponse::Text(
              400,
              "the path has doubled slashes, and matches keys only without them: write single slashes\n"));
        });
  };
}

void ConsulStore::AddKeys(HttpRouter& router) {
  const auto self = shared_from_this();
  for (const char* path : {"/v1/kv", "/v1/kv/*"}) {
    router.Add("GET", path, Rule::kKeys, [self](const HttpRequest& request, HttpReply reply) {
      if (HasDoubledSlashes(request)) return self->GetMergedKey(request, std::move(reply));
      self->GetKey(request, {request.below}, std::move(reply));
    });
    router.Add("PUT", path, Rule::kKeys, KeyWriter(&ConsulStore::PutKey), kMaxValueBytes);
    router.Add("DELETE", path, Rule::kKeys, KeyWriter(&ConsulStore::DeleteKey));
  }
}

}  // namespace cairn::server
