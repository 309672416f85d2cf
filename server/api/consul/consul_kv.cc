// /v1/kv
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "server/api/consul/consul_store.h"
#include "server/api/consul/key_json.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using storage::Space;

constexpr size_t kMaxValueBytes = 512 << 10;  // Consul's

HttpResponse MissingKey() { return HttpResponse::Text(400, "Missing key name\n"); }

bool HasDoubledSlashes(const HttpRequest& request) { return request.path.find("//") != std::string::npos; }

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

HttpResponse NotFound() {
  HttpResponse response;
  response.status = 404;
  response.content_type = "";
  return response;
}

HttpResponse RawValue(const internal::ConsulEntry& entry) {
  HttpResponse response = HttpResponse::Text(200, entry.value());
  response.content_type = "text/plain";
  // A browser is to make nothing of what anybody may have put.
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  response.headers.emplace_back("Content-Security-Policy", "sandbox");
  return response;
}

HttpResponse ShowKeys(const HttpRequest& request, const std::vector<ConsulRow>& rows) {
  const std::vector<internal::ConsulEntry> entries = EntriesOf(rows);
  if (entries.empty()) return NotFound();
  if (HasQuery(request, "raw") && !HasQuery(request, "recurse")) return RawValue(entries.front());
  ConsulJson json = ConsulJson::array();
  for (const internal::ConsulEntry& entry : entries) json.push_back(KeyJson(entry));
  return ConsulAnswer(json);
}

// ?keys: names alone; with a separator only up to the first one behind the prefix, each such name once.
HttpResponse ShowNames(const HttpRequest& request, const std::vector<ConsulRow>& rows) {
  const std::string* separator = request.Query("separator");
  if (separator == nullptr) separator = request.Query("seperator");  // as older clients have it
  ConsulJson json = ConsulJson::array();
  std::string last;
  for (const ConsulRow& row : rows) {
    std::string name = row.key;
    if (separator != nullptr && !separator->empty()) {
      const size_t at = name.find(*separator, request.below.size());
      if (at != std::string::npos) name.resize(at + separator->size());
      if (!json.empty() && name == last) continue;
    }
    json.push_back(name);
    last = std::move(name);
  }
  if (json.empty() && !request.below.empty()) return NotFound();
  return ConsulAnswer(json);
}

}  // namespace

void ConsulStore::ResolveKey(const Caller& caller, const HttpRequest& request,
                             absl::AnyInvocable<void(std::string key)> done) {
  const bool single = !HasQuery(request, "recurse") && !HasQuery(request, "keys");
  const storage::ScanScope asked{.prefix = request.below, .single = single, .values = false};
  storage::ScanScope merged = asked;
  merged.prefix = MergeSlashes("/" + asked.prefix).substr(1);
  const auto may_read = [&](const storage::ScanScope& scope) {
    using enum storage::Need::Kind;
    return options_.kernel->Allows(caller, {single ? kRead : kReadPrefix, scope.prefix});
  };
  if (!may_read(merged) || (single && merged.prefix.empty())) return done(asked.prefix);
  if (!may_read(asked)) return done(merged.prefix);
  cairn::v1::ReadOptions read;
  read.set_stale(HasQuery(request, "stale") || options_.leader_is_lost());
  // The request's own read or write reports a failure of the barrier or of the scan.
  options_.registry->Barrier(
      caller, read,
      [self = shared_from_this(), caller, asked, merged, done = std::move(done)](const auto&) mutable {
        const auto is_merged = std::make_shared<bool>(false);
        self->options_.kernel->Scan(
            caller, {asked, merged},
            [is_merged, asked](Space, std::string_view key, const storage::TableValue& value) {
              if (value.version != 0) *is_merged = !key.starts_with(asked.prefix);
              return value.version == 0;
            },
            [is_merged, asked, merged, done = std::move(done)](storage::Result&&) mutable {
              done(*is_merged ? merged.prefix : asked.prefix);
            });
      });
}

void ConsulStore::GetKey(const HttpRequest& request, HttpReply reply) {
  const std::string& key = request.below;
  if (HasQuery(request, "keys")) {
    return reads_->Serve(request, {{.space = Space::kEtcd, .prefix = key, .values = false}}, ShowNames,
                         std::move(reply));
  }
  const bool single = !HasQuery(request, "recurse");
  if (single && key.empty()) return reply(MissingKey());
  reads_->Serve(request,
                {{.space = Space::kEtcd, .prefix = key, .single = single},
                 {.space = Space::kSystem, .prefix = storage::ConsulMarkKey(key), .single = single}},
                ShowKeys, std::move(reply));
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
  etcdserverpb::DeleteRangeRequest* range = command.mutable_delete_range();
  range->set_key(request.below.empty() ? std::string(1, '\0') : request.below);
  if (recurse) range->set_range_end(storage::EndOfPrefix(request.below));
  options_.kernel->Propose(reply.caller(), std::move(command),
                           [reply = std::move(reply)](storage::Result&& result) mutable {
                             if (result.error != ClientError::kOk)
                               return reply(ConsulError(ConsulStatusOf(result.error)));
                             reply(ConsulAnswer(true));
                           });
}

void ConsulStore::AddKeys(HttpRouter& router) {
  const auto self = shared_from_this();
  for (const char* path : {"/v1/kv", "/v1/kv/*"}) {
    router.Add("GET", path, Rule::kKeys, [self](const HttpRequest& request, HttpReply reply) {
      if (!HasDoubledSlashes(request)) return self->GetKey(request, std::move(reply));
      const Caller caller = reply.caller();
      self->ResolveKey(caller, request,
                       [self, request = request, reply = std::move(reply)](const std::string& key) mutable {
                         // Waiting reads with the same path share one answer.
                         request.path = "/v1/kv/" + key;
                         request.below = key;
                         self->GetKey(request, std::move(reply));
                       });
    });
    router.Add(
        "PUT", path, Rule::kKeys,
        [self](const HttpRequest& request, HttpReply reply) { self->PutKey(request, std::move(reply)); },
        kMaxValueBytes);
    router.Add("DELETE", path, Rule::kKeys, [self](const HttpRequest& request, HttpReply reply) {
      if (!HasDoubledSlashes(request)) return self->DeleteKey(request, std::move(reply));
      const Caller caller = reply.caller();
      self->ResolveKey(
          caller, request, [self, request, reply = std::move(reply)](const std::string& key) mutable {
            // An unset variable in a script doubles a slash too, so the other key is never deleted on a
            // guess.
            if (key == request.below) return self->DeleteKey(request, std::move(reply));
            reply(HttpResponse::Text(
                400,
                "the path has doubled slashes, and matches keys only without them: write single slashes\n"));
          });
    });
  }
}

}  // namespace cairn::server
