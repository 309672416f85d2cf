#include "server/api/xds/xds_status.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "common/names/names.h"
#include "proto/parse.h"
#include "server/api/shared/service_door.h"
#include "server/api/xds/xds_limits.h"
#include "server/core/kernel/ask_members.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kStatusAnswerLimit = absl::Seconds(2);

void DescribeXdsService(const XdsService& service, v1::XdsService* out) {
  const XdsSettings& settings = service.settings();
  const XdsInstances& instances = service.last_instances();
  out->set_namespace_(service.name().name_space);
  out->set_service(service.name().service);
  out->set_policy(std::string(NameOf(settings.policy)));
  out->set_endpoints(static_cast<uint32_t>(instances.endpoints));
  auto invalid = settings.invalid;
  if (!settings.split.empty() && !instances.is_split)
    invalid["split"] = "no version with a share has an endpoint, so all versions get calls";
  for (const auto& [item, reason] : invalid) {
    if (static_cast<size_t>(out->invalid_settings_size()) == xds_limits::kListedSettings) break;
    v1::XdsInvalidSetting* setting = out->add_invalid_settings();
    setting->set_item(item);
    setting->set_reason(std::string(reason));
  }
  out->set_left_out_count(static_cast<uint32_t>(instances.left_out_count));
  for (const auto& [id, reason] : instances.left_out) {
    v1::XdsLeftOutInstance* instance = out->add_left_out();
    instance->set_id(id);
    instance->set_reason(reason);
  }
}

// Services with a lower rank are listed first.
int RankOfService(const XdsService* service) {
  const XdsSettings& settings = service->settings();
  if (!settings.invalid.empty() || (!settings.split.empty() && !service->last_instances().is_split)) return 0;
  return service->last_instances().left_out_count > 0 ? 1 : 2;
}

v1::GetXdsStatusResponse JoinXdsAnswers(std::vector<MemberInfo> members, const MemberAnswers& answers) {
  std::ranges::stable_sort(members, {}, &MemberInfo::name);
  v1::GetXdsStatusResponse response;
  for (const MemberInfo& member : members) {
    v1::XdsMember* out = response.add_members();
    const auto answer = answers.find(member.id.value());
    if (answer == answers.end()) {
      out->set_problem("it has just been added");
    } else if (!answer->second.ok()) {
      out->set_problem(std::string(answer->second.status().message()));
    } else if (!out->ParseFromString(*answer->second)) {
      out->Clear();
      out->set_problem("its answer does not parse");
    }
    out->set_member_id(member.id.value());
    out->set_name(member.name);
  }
  return response;
}

}  // namespace

// --- One stream ---

bool XdsStream::Uses(const std::string& name_space, const std::string& service) const {
  const std::string cluster = XdsServiceName{name_space, service}.Cluster();
  const auto has_it = [&](const Names& names) {
    if (!service.empty())
      return names.contains(cluster) || (name_space == kDefaultNamespace && names.contains(service));
    const auto next = names.lower_bound(cluster);
    if (next != names.end() && next->first.starts_with(cluster)) return true;
    return name_space == kDefaultNamespace && std::ranges::any_of(names, [](const auto& entry) {
             return entry.first.find('/') == std::string::npos;
           });
  };
  return has_it(topic(XdsType::kListener).names) || has_it(topic(XdsType::kCluster).names) ||
         has_it(topic(XdsType::kEndpoints).names) || (listing_ != nullptr && has_it(listing_->clusters));
}

bool XdsStream::is_rejecting() const { return std::ranges::any_of(topics_, &Topic::is_rejected); }

int XdsStream::rank() const {
  if (is_rejecting()) return 0;
  if (has_forbidden_) return 1;
  return last_nack_ != nullptr ? 2 : 3;
}

void XdsStream::Describe(v1::XdsClient* out) const {
  out->set_id(id_);
  out->set_agent(agent_);
  out->set_zone(zone_);
  out->set_address(std::string(call_->peer()));
  out->set_user(std::string(call_->caller().user()));
  out->set_connected_unix_ms(connected_unix_ms_);
  out->set_nacks(nacks_);
  if (last_nack_ != nullptr) *out->mutable_last_nack() = *last_nack_;
  for (const XdsType type : kXdsTypes) {
    const Topic& asked = topic(type);
    if (!asked.is_requested) continue;
    v1::XdsSubscription* subscription = out->add_subscriptions();
    subscription->set_type(NameOf(type));
    subscription->set_name_count(static_cast<uint32_t>(asked.names.size()));
    subscription->set_wildcard(asked.is_wildcard);
    subscription->set_rejected(asked.is_rejected);
    for (const auto& [text, name] : asked.names) {
      const bool wants_names = subscription->names_size() < xds_limits::kListedNames;
      const bool wants_forbidden = has_forbidden_ && out->forbidden_size() < xds_limits::kListedNames;
      if (!wants_names && !wants_forbidden) break;
      if (wants_names) subscription->add_names(text);
      if (!wants_forbidden || !name.is_forbidden) continue;
      const std::string cluster = text.find('/') == std::string::npos
                                      ? XdsServiceName{std::string(kDefaultNamespace), text}.Cluster()
                                      : text;
      if (std::find(out->forbidden().begin(), out->forbidden().end(), cluster) == out->forbidden().end())
        out->add_forbidden(cluster);
    }
  }
}

// --- One member ---

XdsStatus::XdsStatus(const ApiContext& context, XdsServer& server) : context_(context), server_(server) {
  context_.queries.SetHandler(QueryKind::kXdsStatus, [this](std::string_view question) {
    v1::GetXdsStatusRequest request;
    return ParseRequest(question, &request) ? OwnAnswer(std::move(request)) : std::string();
  });
}

XdsStatus::~XdsStatus() { context_.queries.SetHandler(QueryKind::kXdsStatus, nullptr); }

void XdsStatus::Get(rpc::CallPtr call, const v1::GetXdsStatusRequest& request) {
  const absl::Status valid = request.service().empty() ? CheckNamespace(request.namespace_())
                                                       : CheckNames(request.namespace_(), request.service());
  if (!valid.ok()) return Fail(*call, valid);
  AskMembers(context_.kernel, context_.queries, QueryKind::kXdsStatus, request.SerializeAsString(),
             OwnAnswer(request), kStatusAnswerLimit,
             [call = std::move(call), members = context_.kernel.Members()](const MemberAnswers& answers) {
               call->Respond(JoinXdsAnswers(members, answers));
             });
}

std::string XdsStatus::OwnAnswer(v1::GetXdsStatusRequest request) {
  if (!request.service().empty() && request.namespace_().empty())
    request.set_namespace_(std::string(kDefaultNamespace));
  request.set_limit(request.limit() == 0 ? xds_limits::kListedByDefault
                                         : std::min(request.limit(), xds_limits::kListed));
  v1::XdsMember member;
  member.set_nacks(server_.stats().nacks);
  AddClients(request, &member);
  AddServices(request, &member);
  return member.SerializeAsString();
}

void XdsStatus::AddClients(const v1::GetXdsStatusRequest& request, v1::XdsMember* out) const {
  std::vector<const XdsStream*> selected;
  for (const XdsStream& stream : server_.streams()) {
    if (request.namespace_().empty() || stream.Uses(request.namespace_(), request.service()))
      selected.push_back(&stream);
  }
  out->set_client_count(static_cast<uint32_t>(selected.size()));
  out->set_rejecting_count(static_cast<uint32_t>(std::ranges::count_if(selected, &XdsStream::is_rejecting)));
  std::ranges::stable_sort(selected, {}, &XdsStream::rank);
  selected.resize(std::min<size_t>(selected.size(), request.limit()));
  size_t bytes = 0;
  for (const XdsStream* stream : selected) {
    v1::XdsClient* client = out->add_clients();
    stream->Describe(client);
    bytes += client->ByteSizeLong();
    if (bytes >= xds_limits::kListBytes) break;
  }
}

void XdsStatus::AddServices(const v1::GetXdsStatusRequest& request, v1::XdsMember* out) {
  std::vector<XdsService*> selected;
  for (auto& [cluster, service] : server_.cache().services()) {
    if ((request.namespace_().empty() || service.name().name_space == request.namespace_()) &&
        (request.service().empty() || service.name().service == request.service())) {
      selected.push_back(&service);
    }
  }
  out->set_service_count(static_cast<uint32_t>(selected.size()));
  std::ranges::stable_sort(selected, {}, RankOfService);
  selected.resize(std::min<size_t>(selected.size(), request.limit()));
  const bool is_ready = server_.IsReady();
  size_t bytes = 0;
  for (XdsService* service : selected) {
    if (is_ready && service->has_settings()) service->ReadInstances();
    v1::XdsService* described = out->add_services();
    DescribeXdsService(*service, described);
    bytes += described->ByteSizeLong();
    if (bytes >= xds_limits::kListBytes) break;
  }
}

}  // namespace cairn::server
