#include "client/terminal/json.h"

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "client/terminal/text.h"
#include "common/shown_text.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

std::string FormatLease(int64_t id) { return FormatId(static_cast<uint64_t>(id)); }

template <typename Response>
Json Begin(const Response& response) {
  Json json = Json::object();
  if (response.header().member_id() != 0) json["header"] = ToJson(response.header());
  return json;
}

}  // namespace

Json BytesToJson(std::string_view bytes) {
  if (IsUtf8(bytes)) return bytes;
  return {{"base64", absl::Base64Escape(absl::string_view(bytes.data(), bytes.size()))}};
}

Json ToJson(const etcdserverpb::ResponseHeader& header) {
  Json json = {{"cluster_id", FormatId(header.cluster_id())}, {"member_id", FormatId(header.member_id())}};
  if (header.revision() != 0) json["revision"] = header.revision();
  json["raft_term"] = header.raft_term();
  return json;
}

Json ToJson(const etcdserverpb::LeaseGrantResponse& response) {
  Json json = Begin(response);
  json["lease"] = FormatLease(response.id());
  json["ttl_s"] = response.ttl();
  return json;
}

Json ToJson(const etcdserverpb::LeaseKeepAliveResponse& response) {
  Json json = Begin(response);
  json["lease"] = FormatLease(response.id());
  json["ttl_s"] = response.ttl();
  return json;
}

Json ToJson(const etcdserverpb::LeaseTimeToLiveResponse& response) {
  Json json = Begin(response);
  json["lease"] = FormatLease(response.id());
  json["found"] = response.ttl() >= 0;
  if (response.ttl() >= 0) {
    json["ttl_s"] = response.ttl();
    json["granted_ttl_s"] = response.grantedttl();
  }
  if (response.keys_size() > 0) {
    json["keys"] = Json::array();
    for (const std::string& key : response.keys()) json["keys"].push_back(BytesToJson(key));
  }
  return json;
}

Json ToJson(const etcdserverpb::LeaseLeasesResponse& response) {
  Json json = Begin(response);
  json["leases"] = Json::array();
  for (const auto& lease : response.leases()) json["leases"].push_back(FormatLease(lease.id()));
  return json;
}

Json ToJson(const etcdserverpb::StatusResponse& response) {
  Json json = Begin(response);
  json["version"] = response.version();
  json["leader"] = FormatId(response.leader());
  json["is_learner"] = response.islearner();
  json["raft_term"] = response.raftterm();
  json["committed_index"] = response.raftindex();
  json["applied_index"] = response.raftappliedindex();
  json["disk_bytes"] = response.dbsize();
  json["live_bytes"] = response.dbsizeinuse();
  json["errors"] = std::vector<std::string>(response.errors().begin(), response.errors().end());
  return json;
}

Json ToJson(const etcdserverpb::AlarmResponse& response) {
  Json json = Begin(response);
  json["alarms"] = Json::array();
  for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
    json["alarms"].push_back({{"member", FormatId(alarm.memberid())},
                              {"alarm", absl::AsciiStrToLower(etcdserverpb::AlarmType_Name(alarm.alarm()))}});
  }
  return json;
}

std::string JsonLine(const Json& json) {
  return ShownJson(json.dump(-1, ' ', false, Json::error_handler_t::replace)) + "\n";
}

}  // namespace cairn::client
