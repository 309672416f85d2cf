// /v2/members, /v2/machines and /v2/stats, as v2's clients find their way by.
#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/api/v2keys/v2_answer.h"
#include "server/api/v2keys/v2_door.h"
#include "server/core/kernel/member_requests.h"

namespace cairn::server {
namespace {

std::string IdText(raft::NodeId id) { return absl::StrCat(absl::Hex(id.value())); }

V2Json MemberJson(const MemberInfo& member) {
  return {{"id", IdText(member.id)},
          {"name", member.name},
          {"peerURLs", member.peer_urls},
          {"clientURLs", member.client_urls}};
}

// Without an index: these do not read the store.
HttpResponse Answer(Kernel& kernel, int status, const V2Json& json) {
  HttpResponse response = HttpResponse::Text(status, V2Text(json));
  response.content_type = "application/json";
  response.headers.emplace_back("X-Etcd-Cluster-Id", absl::StrCat(absl::Hex(kernel.cluster_id())));
  return response;
}

}  // namespace

HttpResponse V2Door::Members() const {
  V2Json members = V2Json::array();
  for (const MemberInfo& member : kernel_.Members()) members.push_back(MemberJson(member));
  return Answer(kernel_, 200, {{"members", std::move(members)}});
}

HttpResponse V2Door::Leader() const {
  const raft::NodeId leader = kernel_.leader();
  for (const MemberInfo& member : kernel_.Members()) {
    if (leader && member.id == leader) return Answer(kernel_, 200, MemberJson(member));
  }
  return Answer(kernel_, 503, {{"message", "During election"}});
}

HttpResponse V2Door::Machines() const {
  std::vector<std::string> urls;
  for (const MemberInfo& member : kernel_.Members()) {
    urls.insert(urls.end(), member.client_urls.begin(), member.client_urls.end());
  }
  std::sort(urls.begin(), urls.end());
  HttpResponse response = HttpResponse::Text(200, absl::StrJoin(urls, ", "));
  response.headers.emplace_back("X-Etcd-Cluster-Id", absl::StrCat(absl::Hex(kernel_.cluster_id())));
  return response;
}

HttpResponse V2Door::StatsOfSelf() const {
  const raft::NodeId leader = kernel_.leader();
  return Answer(kernel_, 200,
                {{"name", options_.name},
                 {"id", IdText(kernel_.self())},
                 {"state", leader == kernel_.self() ? "StateLeader" : "StateFollower"},
                 {"leaderInfo", {{"leader", leader ? IdText(leader) : ""}}}});
}

HttpResponse V2Door::StatsOfLeader() const {
  if (kernel_.leader() != kernel_.self()) return Answer(kernel_, 403, {{"message", "not current leader"}});
  V2Json followers = V2Json::object();
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.id != kernel_.self()) followers[IdText(member.id)] = V2Json::object();
  }
  return Answer(kernel_, 200, {{"leader", IdText(kernel_.self())}, {"followers", std::move(followers)}});
}

HttpResponse V2Door::StatsOfStore() const {
  V2Json json = V2Json::object();
  for (const auto& [what, count] : counts_) json[what] = count;
  json["expireCount"] = events_.expired();
  json["watchers"] = events_.watchers();
  return Answer(kernel_, 200, json);
}

void V2Door::AddMembers(HttpRouter& router) {
  const auto add = [this, &router](const char* path, HttpResponse (V2Door::*answer)() const) {
    router.Add("GET", path, Rule::kLogin,
               [this, answer](const HttpRequest&, HttpReply reply) { reply((this->*answer)()); });
  };
  const auto add_list = [this, &router](const char* path, HttpResponse (V2Door::*answer)() const) {
    router.Add("GET", path, Rule::kLogin, [this, answer](const HttpRequest&, HttpReply reply) {
      const Caller caller = reply.caller();
      AwaitPublication(kernel_, caller, [this, answer, reply = std::move(reply)](ClientError error) mutable {
        reply(error == ClientError::kOk ? (this->*answer)()
                                        : Answer(kernel_, 503, {{"message", InfoOf(error).text}}));
      });
    });
  };
  add_list("/v2/members", &V2Door::Members);
  add_list("/v2/machines", &V2Door::Machines);
  add("/v2/members/leader", &V2Door::Leader);
  add("/v2/stats/self", &V2Door::StatsOfSelf);
  add("/v2/stats/leader", &V2Door::StatsOfLeader);
  add("/v2/stats/store", &V2Door::StatsOfStore);
}

}  // namespace cairn::server
