#include "server/api/zookeeper/session_service.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/url.h"
#include "server/api/shared/service_door.h"
#include "server/api/zookeeper/connection.h"
#include "server/api/zookeeper/session_pages.h"
#include "server/core/kernel/ask_members.h"
#include "server/core/kernel/client_status.h"
#include "server/wire/rpc/server.h"

namespace cairn::zookeeper {
namespace {

using SessionsRequest = v1::ListZooKeeperSessionsRequest;
using SessionsResponse = v1::ListZooKeeperSessionsResponse;

constexpr int kSessionsPerPage = 1'000;
constexpr size_t kMaxListedPathBytes = 1 << 20;
constexpr absl::Duration kClientsAnswerLimit = absl::Seconds(2);

int64_t PageBeginsAfter(const SessionsRequest& request) {
  return request.session() != 0 ? request.session() - 1 : request.after();
}

template <typename Paths>
void AddPaths(const Paths& paths, const server::Visible& visible,
              google::protobuf::RepeatedPtrField<std::string>* out) {
  size_t bytes = 0;
  for (const std::string& path : paths) {
    if (!visible.Node(path)) continue;
    bytes += path.size();
    if (bytes > kMaxListedPathBytes) return;
    *out->Add() = path;
  }
}

void AddClients(const std::string& member, const SessionsResponse& clients, const server::Visible& visible,
                SessionsResponse* response) {
  auto& sessions = *response->mutable_sessions();
  for (const v1::ZooKeeperSessionInfo& client : clients.sessions()) {
    const auto session = std::partition_point(sessions.begin(), sessions.end(),
                                              [&](const auto& one) { return one.id() < client.id(); });
    if (session == sessions.end() || session->id() != client.id()) continue;
    session->set_member(member);
    session->set_address(client.address());
    session->set_user(client.user());
    session->set_watch_count(client.watch_count());
    session->clear_watches();
    AddPaths(client.watches(), visible, session->mutable_watches());
  }
}

}  // namespace

SessionService::SessionService(const server::ApiContext& context, server::Listeners& listeners, Hub* hub)
    : context_(context), hub_(hub) {
  listeners.grpc().AddUnary<SessionsRequest>("/cairn.v1.ZooKeeperTree/ListZooKeeperSessions",
                                             Rule::kClusterRead,
                                             std::bind_front(&SessionService::List, this));
  context_.queries.SetHandler(server::QueryKind::kZooKeeperSessions, [this](std::string_view question) {
    SessionsRequest request;
    return request.ParseFromArray(question.data(), static_cast<int>(question.size())) ? OwnClients(request)
                                                                                      : std::string();
  });
}

SessionService::~SessionService() {
  context_.queries.SetHandler(server::QueryKind::kZooKeeperSessions, nullptr);
}

void SessionService::List(rpc::CallPtr call, const SessionsRequest& request) {
  if (request.after() < 0 || request.session() < 0)
    return call->Finish(GrpcCode::kInvalidArgument, "zookeeper: a session's id is never negative");
  const Caller caller = call->caller();
  context_.kernel.LinearizableBarrier(
      caller, lifetime_.Guard([this, call = std::move(call), request](ClientError error) {
        error == ClientError::kOk ? ListAfterBarrier(call, request)
                                  : server::Fail(*call, server::ServiceStatusOf(error));
      }));
}

void SessionService::ListAfterBarrier(const rpc::CallPtr& call, const SessionsRequest& request) {
  const bool is_single = request.session() != 0;
  const absl::StatusOr<SessionPage> page = ReadSessionPage(
      context_.kernel, context_.member, PageBeginsAfter(request), is_single ? 1 : kSessionsPerPage);
  if (!page.ok()) return server::Fail(*call, page.status());
  if (is_single && (page->sessions.empty() || page->sessions.front().id != request.session())) {
    return call->Finish(GrpcCode::kNotFound,
                        absl::StrCat("zookeeper: there is no session 0x", absl::Hex(request.session())));
  }
  const server::Visible visible = context_.kernel.VisibleTo(call->caller(), internal::ZOOKEEPER_READ);
  SessionsResponse response;
  response.set_more(page->more && !is_single);
  for (const SessionPage::Session& session : page->sessions) {
    v1::ZooKeeperSessionInfo& shown = *response.add_sessions();
    shown.set_id(session.id);
    shown.set_timeout_ms(session.timeout_ms);
    shown.set_ephemeral_count(session.ephemerals.size());
    if (is_single) AddPaths(session.ephemerals, visible, shown.mutable_ephemeral_nodes());
  }
  auto answer = [call, visible = visible.Untracked(), members = context_.kernel.Members(),
                 response = std::move(response)](const server::MemberAnswers& answers) mutable {
    for (const server::MemberInfo& member : members) {
      const std::string name = member.name.empty() ? absl::StrCat(absl::Hex(member.id.value())) : member.name;
      const auto part = answers.find(member.id.value());
      SessionsResponse clients;
      if (part != answers.end() && part->second.ok() && clients.ParseFromString(*part->second)) {
        AddClients(name, clients, visible, &response);
      } else {
        response.add_unanswered_members(name);
      }
    }
    call->Respond(response);
  };
  server::AskMembers(context_.kernel, context_.queries, server::QueryKind::kZooKeeperSessions,
                     request.SerializeAsString(), OwnClients(request), kClientsAnswerLimit,
                     std::move(answer));
}

std::string SessionService::OwnClients(const SessionsRequest& request) const {
  if (hub_ == nullptr || request.session() < 0) return {};
  SessionsResponse clients;
  // This member may still have connections of sessions that have ended, so it sends more than a page.
  for (auto bound = hub_->sessions().lower_bound({PageBeginsAfter(request), 0});
       bound != hub_->sessions().end() && clients.sessions_size() < 2 * kSessionsPerPage; ++bound) {
    const auto [session, id] = *bound;
    if (request.session() != 0 && session > request.session()) break;
    const Peer& peer = hub_->connections().at(id)->access().peer();
    const Watches::Paths& watched = hub_->watches().PathsOf(id);
    v1::ZooKeeperSessionInfo& client = *clients.add_sessions();
    client.set_id(session);
    client.set_address(server::Url{.host = peer.address, .port = peer.port}.HostPort());
    if (peer.caller.has_value()) client.set_user(std::string(peer.caller->user()));
    client.set_watch_count(watched.size());
    if (session == request.session()) AddPaths(watched, server::Visible(), client.mutable_watches());
  }
  return clients.SerializeAsString();
}

}  // namespace cairn::zookeeper
