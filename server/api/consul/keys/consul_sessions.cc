// /v1/session
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/utf8.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/instance_rights.h"
#include "server/api/consul/shared/session_request.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using storage::ScanScope;
using storage::Space;

HttpResponse ShowSessions(const std::vector<ConsulRow>& rows, size_t id_begins) {
  ConsulJson json = ConsulJson::array();
  for (const ConsulRow& row : rows) json.push_back(SessionJson(row.key.substr(id_begins), row.value));
  return ConsulAnswer(json);
}

HttpResponse MissingSession() { return HttpResponse::Text(400, "Missing session\n"); }

HttpResponse UnknownSession(const std::string& id) {
  return HttpResponse::Text(404, "Session id '" + id + "' not found");
}

ScanScope OneSession(const std::string& id) {
  return {.space = Space::kSystem, .prefix = storage::ConsulSessionKey(id), .single = true};
}

}  // namespace

std::string ConsulStore::NewSessionId() {
  const uint64_t high = options_.random->Next();
  const uint64_t low = options_.random->Next();
  return absl::StrFormat("%08x-%04x-4%03x-%04x-%012x", high >> 32, (high >> 16) & 0xffff, high & 0xfff,
                         0x8000 | ((low >> 48) & 0x3fff), low & 0xffffffffffff);
}

bool ConsulStore::Sees(const Caller& caller, const cairn::v1::Instance& instance) const {
  return IsShown(*options_.registry, instance,
                 [&](const storage::Need& need) { return options_.kernel->Allows(caller, need); });
}

bool ConsulStore::IsNode(const Caller& caller, const std::string& name) const {
  for (const MemberInfo& member : options_.kernel->Members()) {
    if (member.name == name) return true;
  }
  bool found = false;
  for (const char* name_space : {"default", kConsulNodes}) {
    options_.registry->VisitNode(name_space, name, [&](const cairn::v1::Instance& instance) {
      found = found || Sees(caller, instance);
      return !found;
    });
  }
  return found;
}

absl::Status ConsulStore::FindChecks(const Caller& caller, internal::ConsulSession* session) const {
  std::vector<std::string> wanted(session->node_checks().begin(), session->node_checks().end());
  for (const internal::ConsulServiceCheck& check : session->service_checks()) wanted.push_back(check.id());
  std::erase(wanted, kNodeHealthCheck);
  if (wanted.empty()) return absl::OkStatus();
  std::vector<cairn::v1::Instance> holders;
  for (const char* name_space : {kConsulNodes, "default"}) {
    options_.registry->VisitNode(name_space, session->node(), [&](const cairn::v1::Instance& instance) {
      const auto is_wanted = [&wanted](const ConsulJson& check) {
        return std::ranges::count(wanted, check["CheckID"].get<std::string>()) > 0;
      };
      if (std::ranges::any_of(ChecksJson(instance), is_wanted) && Sees(caller, instance))
        holders.push_back(instance);
      return true;
    });
  }
  SortHolders(
      SharedId::kCheck, [&](const storage::Need& need) { return options_.kernel->Allows(caller, need); },
      &holders);
  for (const cairn::v1::Instance& instance : holders) {
    for (const ConsulJson& check : ChecksJson(instance)) {
      const std::string id = check["CheckID"].get<std::string>();
      if (std::erase(wanted, id) == 0) continue;
      internal::ConsulSessionInstance* found = session->add_instances();
      found->set_namespace_(instance.namespace_());
      found->set_service(instance.service());
      found->set_id(instance.id());
      found->set_check(id);
    }
  }
  if (wanted.empty()) return absl::OkStatus();
  return absl::InternalError(absl::StrCat("Missing check '", wanted.front(), "' registration"));
}

void ConsulStore::CreateSession(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  absl::StatusOr<internal::ConsulSession> session = ParseSession(request.body);
  if (!session.ok()) return reply(ConsulError(session.status()));
  const absl::StatusOr<uint32_t> host_ttl_s = HostTtlOf(request, options_.callers);
  if (!host_ttl_s.ok()) return reply(ConsulError(host_ttl_s.status()));
  const std::string node = options_.callers.Of(request).node;
  options_.registry->Barrier(
      reply.caller(), {},
      [self = shared_from_this(), session = *std::move(session), node, host_ttl_s = *host_ttl_s,
       reply = std::move(reply)](absl::StatusOr<cairn::v1::RegistryHeader> header) mutable {
        if (!header.ok()) return reply(ConsulError(header.status()));
        session.set_node(session.node().empty() ? node
                                                : StoredNodeName(*self->options_.registry, session.node()));
        if (session.node() != node && !self->IsNode(reply.caller(), session.node())) {
          return reply(HttpResponse::Text(500, "Missing node registration\n"));
        }
        if (absl::Status status = self->FindChecks(reply.caller(), &session); !status.ok())
          return reply(ConsulError(status));
        if (session.node() == node) BindToHost(host_ttl_s, &session);
        internal::ConsulCommand command;
        const std::string id = self->NewSessionId();
        command.mutable_create_session()->set_id(id);
        *command.mutable_create_session()->mutable_session() = std::move(session);
        self->Propose(reply.caller(), std::move(command),
                      [id, reply = std::move(reply)](absl::StatusOr<Result> done) mutable {
                        if (!done.ok()) return reply(ConsulError(done.status()));
                        if (!done->errors().empty())
                          return reply(HttpResponse::Text(500, done->errors(0).what() + "\n"));
                        reply(ConsulAnswer({{"ID", id}}));
                      });
      });
}

void ConsulStore::RenewSession(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  const std::string id = request.below;
  if (id.empty()) return reply(MissingSession());
  ++renewals_;
  reads_->Find(
      reply.caller(), {OneSession(id)}, /*stale=*/false,
      [self = shared_from_this(), id, reply = std::move(reply)](absl::StatusOr<ConsulFound> found) mutable {
        if (!found.ok()) return reply(ConsulError(found.status()));
        if (found->rows.empty()) return reply(UnknownSession(id));
        const absl::Status allowed =
            self->options_.kernel->Check(reply.caller(), {storage::Need::Kind::kRenewSession, id});
        if (!allowed.ok()) return reply(ConsulError(allowed));
        HttpResponse shown = ShowSessions(found->rows, storage::ConsulSessionKey("").size());
        const storage::LeaseId lease(found->rows.front().value.lease);
        if (lease == storage::LeaseId()) return reply(std::move(shown));
        self->options_.kernel->LeaseKeepAlive(
            reply.caller(), lease,
            [id, shown = std::move(shown), reply = std::move(reply)](LeaseTime time) mutable {
              if (time.error != ClientError::kOk) return reply(ConsulError(ConsulStatusOf(time.error)));
              reply(time.ttl_s > 0 ? std::move(shown) : UnknownSession(id));
            });
      });
}

void ConsulStore::AddSessions(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("PUT", "/v1/session/create", Rule::kLogin, [self](const HttpRequest& request, HttpReply reply) {
    self->CreateSession(request, std::move(reply));
  });
  router.Add(
      "PUT", "/v1/session/renew/*", {Rule::kLogin, kNeverLimited},
      [self](const HttpRequest& request, HttpReply reply) { self->RenewSession(request, std::move(reply)); });
  router.Add("PUT", "/v1/session/destroy/*", {Rule::kLogin, kNeverLimited},
             [self](const HttpRequest& request, HttpReply reply) {
               if (auto refused = RefuseDatacenter(request, self->options_.datacenter))
                 return reply(*std::move(refused));
               if (request.below.empty()) return reply(MissingSession());
               // No session has such an id, and one that is not there has been destroyed.
               if (!IsUtf8(request.below)) return reply(ConsulAnswer(true));
               internal::ConsulCommand command;
               command.mutable_end_session()->set_id(request.below);
               self->Propose(reply.caller(), std::move(command),
                             [reply = std::move(reply)](absl::StatusOr<Result> done) mutable {
                               reply(done.ok() ? ConsulAnswer(true) : ConsulError(done.status()));
                             });
             });
  const auto show = [self](std::string prefix, bool single, const HttpRequest& request, HttpReply reply) {
    const size_t id_begins = single ? storage::ConsulSessionKey("").size() : prefix.size();
    self->reads_->Serve(
        request, {{.space = Space::kSystem, .prefix = std::move(prefix), .single = single}},
        [id_begins](const HttpRequest&, const std::vector<ConsulRow>& rows) {
          return ShowSessions(rows, id_begins);
        },
        std::move(reply));
  };
  router.Add("GET", "/v1/session/info/*", Rule::kLogin, [show](const HttpRequest& request, HttpReply reply) {
    if (request.below.empty()) return reply(MissingSession());
    show(storage::ConsulSessionKey(request.below), true, request, std::move(reply));
  });
  router.Add("GET", "/v1/session/node/*", Rule::kLogin,
             [self, show](const HttpRequest& request, HttpReply reply) {
               if (request.below.empty()) return reply(HttpResponse::Text(400, "Missing node name\n"));
               const std::string node = StoredNodeName(*self->options_.registry, request.below);
               show(storage::ConsulNodeKey(node, ""), false, request, std::move(reply));
             });
  router.Add("GET", "/v1/session/list", Rule::kLogin, [show](const HttpRequest& request, HttpReply reply) {
    show(storage::ConsulSessionKey(""), false, request, std::move(reply));
  });
}

}  // namespace cairn::server
