#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "client/cli/xds/commands.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "proto/cairn/v1/xds.grpc.pb.h"

namespace cairn::client {
namespace {

struct XdsStatusArguments {
  std::string name_space;
  std::string service;
  uint32_t limit = 100;
};

template <typename Texts>
Json TextsToJson(const Texts& texts) {
  return std::vector<std::string>(texts.begin(), texts.end());
}

Json XdsClientToJson(const v1::XdsClient& client) {
  Json json = {
      {"id", client.id()}, {"agent", client.agent()}, {"zone", client.zone()}, {"address", client.address()}};
  if (!client.user().empty()) json["user"] = client.user();
  json["connected_unix_ms"] = client.connected_unix_ms();
  json["nacks"] = client.nacks();
  if (client.has_last_nack()) {
    const v1::XdsNack& nack = client.last_nack();
    json["last_nack"] = {{"type", nack.type()}, {"message", nack.message()}, {"unix_ms", nack.unix_ms()}};
  }
  json["forbidden"] = TextsToJson(client.forbidden());
  json["subscriptions"] = Json::array();
  for (const v1::XdsSubscription& each : client.subscriptions()) {
    json["subscriptions"].push_back({{"type", each.type()},
                                     {"names", TextsToJson(each.names())},
                                     {"name_count", each.name_count()},
                                     {"wildcard", each.wildcard()},
                                     {"rejected", each.rejected()}});
  }
  return json;
}

Json XdsServiceToJson(const v1::XdsService& service) {
  Json json = {{"namespace", service.namespace_()}, {"service", service.service()},
               {"policy", service.policy()},        {"endpoints", service.endpoints()},
               {"invalid_settings", Json::array()}, {"left_out_count", service.left_out_count()},
               {"left_out", Json::array()}};
  for (const v1::XdsInvalidSetting& each : service.invalid_settings()) {
    json["invalid_settings"].push_back({{"item", each.item()}, {"reason", each.reason()}});
  }
  for (const v1::XdsLeftOutInstance& each : service.left_out()) {
    json["left_out"].push_back({{"id", each.id()}, {"reason", each.reason()}});
  }
  return json;
}

Json XdsMemberToJson(const v1::XdsMember& member) {
  Json json = {{"member", FormatId(member.member_id())}, {"name", member.name()}};
  if (!member.problem().empty()) {
    json["problem"] = member.problem();
    return json;
  }
  json["client_count"] = member.client_count();
  json["rejecting_count"] = member.rejecting_count();
  json["nacks"] = member.nacks();
  json["clients"] = Json::array();
  for (const v1::XdsClient& each : member.clients()) json["clients"].push_back(XdsClientToJson(each));
  json["service_count"] = member.service_count();
  json["services"] = Json::array();
  for (const v1::XdsService& each : member.services()) json["services"].push_back(XdsServiceToJson(each));
  return json;
}

std::string CellOrDash(const std::string& text) { return text.empty() ? "-" : Cell(text); }

std::string XdsMemberName(const v1::XdsMember& member) {
  return member.name().empty() ? FormatId(member.member_id()) : Printable(member.name());
}

std::string TimeSince(int64_t unix_ms) {
  const absl::Duration time = std::max(absl::Now() - absl::FromUnixMillis(unix_ms), absl::ZeroDuration());
  return absl::FormatDuration(absl::Trunc(time, absl::Seconds(1)));
}

// A client's services are those whose endpoints it has asked for.
std::string ServicesOfClient(const v1::XdsClient& client) {
  for (const v1::XdsSubscription& each : client.subscriptions()) {
    if (each.type() != "EDS" || each.names().empty()) continue;
    const std::string first = Cell(each.names(0));
    return each.name_count() > 1 ? absl::StrCat(first, " and ", each.name_count() - 1, " more") : first;
  }
  return "-";
}

std::string StateOfClient(const v1::XdsClient& client) {
  std::vector<std::string> types;
  for (const v1::XdsSubscription& each : client.subscriptions()) {
    if (each.rejected()) types.push_back(Printable(each.type()));
  }
  return types.empty() ? "ok" : absl::StrCat("rejects ", absl::StrJoin(types, ", "));
}

void AddClientProblems(const v1::XdsClient& client, Table* problems) {
  const std::string subject =
      absl::StrCat("client ", Cell(client.id().empty() ? client.address() : client.id()));
  if (client.has_last_nack()) {
    const v1::XdsNack& nack = client.last_nack();
    problems->Add({subject, absl::StrCat("rejected ", Printable(nack.type()), " ", TimeSince(nack.unix_ms()),
                                         " ago: ", Printable(nack.message()))});
  }
  for (const std::string& name : client.forbidden()) {
    problems->Add({subject, absl::StrCat("may not read ", Printable(name), ", which looks empty to it")});
  }
}

void AddServiceProblems(const std::string& name, const v1::XdsService& service, Table* problems) {
  const std::string subject = absl::StrCat("service ", name);
  if (service.endpoints() == 0) problems->Add({subject, "has no endpoint, so every call fails"});
  for (const v1::XdsInvalidSetting& each : service.invalid_settings()) {
    problems->Add(
        {subject, absl::StrCat("setting ", Cell(each.item()), " is ignored: ", Printable(each.reason()))});
  }
  for (const v1::XdsLeftOutInstance& each : service.left_out()) {
    problems->Add(
        {subject, absl::StrCat("instance ", Cell(each.id()), " is left out: ", Printable(each.reason()))});
  }
}

void PrintXdsTables(std::ostream& out, const v1::GetXdsStatusResponse& status) {
  Table clients({"MEMBER", "CLIENT", "AGENT", "ZONE", "FROM", "SERVICES", ">CONNECTED", "STATE"});
  Table services({"SERVICE", "POLICY", ">ENDPOINTS", ">LEFT OUT"});
  Table problems({"SUBJECT", "PROBLEM"});
  // All members derive a service from the same data, so the first one's view is enough.
  std::set<std::string> listed;
  for (const v1::XdsMember& member : status.members()) {
    for (const v1::XdsClient& client : member.clients()) {
      clients.Add({XdsMemberName(member), CellOrDash(client.id()), CellOrDash(client.agent()),
                   CellOrDash(client.zone()), Printable(client.address()), ServicesOfClient(client),
                   TimeSince(client.connected_unix_ms()), StateOfClient(client)});
      AddClientProblems(client, &problems);
    }
    for (const v1::XdsService& service : member.services()) {
      const std::string name = Printable(absl::StrCat(service.namespace_(), "/", service.service()));
      if (!listed.insert(name).second) continue;
      services.Add({name, Printable(service.policy()), absl::StrCat(service.endpoints()),
                    absl::StrCat(service.left_out_count())});
      AddServiceProblems(name, service, &problems);
    }
  }
  clients.Print(out);
  for (const Table* table : {&services, &problems}) {
    if (table->empty()) continue;
    out << '\n';
    table->Print(out);
  }
}

void NoteWhatIsMissing(Session& session, const v1::XdsMember& member) {
  if (!member.problem().empty()) {
    session.Note(absl::StrCat("the clients of ", XdsMemberName(member),
                              " are missing: ", Printable(member.problem())));
  } else if (std::cmp_less(member.clients_size(), member.client_count()) ||
             std::cmp_less(member.services_size(), member.service_count())) {
    session.Note(absl::StrCat(XdsMemberName(member), " lists ", member.clients_size(), " of ",
                              member.client_count(), " clients and ", member.services_size(), " of ",
                              member.service_count(), " services: raise --limit, or name a service"));
  }
}

int RunXdsStatus(Session& session, const XdsStatusArguments& arguments) {
  v1::GetXdsStatusRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_service(arguments.service);
  request.set_limit(arguments.limit);
  v1::GetXdsStatusResponse response;
  const absl::Status status =
      session.client().Run(CallKind::kRead, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        response.Clear();
        return v1::Xds::NewStub(endpoint.channel())->GetXdsStatus(&context, request, &response);
      });
  if (!status.ok()) return session.Fail(status);
  if (session.json()) {
    Json members = Json::array();
    for (const v1::XdsMember& member : response.members()) members.push_back(XdsMemberToJson(member));
    session.PrintJson({{"members", std::move(members)}});
    return kExitOk;
  }
  PrintXdsTables(session.out(), response);
  for (const v1::XdsMember& member : response.members()) NoteWhatIsMissing(session, member);
  return kExitOk;
}

}  // namespace

void AddXdsStatus(CLI::App& xds, Action* action) {
  auto arguments = std::make_shared<XdsStatusArguments>();
  CLI::App* command = xds.add_subcommand("status", "Show who is connected by xDS, and what was rejected");
  command->footer(
      "Shows the clients of all members, and the services that they use, with ignored settings and with\n"
      "instances that get no calls.\n\n"
      "Examples:\n"
      "  cairn xds status\n"
      "  cairn xds status web\n"
      "  cairn -o json xds status | jq '.members[].clients[]? | select(.last_nack)'");
  command->add_option("service", arguments->service, "Name of the service; all of them when left out");
  command->add_option("-n,--namespace", arguments->name_space,
                      "The namespace; when left out, 'default' for a service, else all");
  command->add_option("--limit", arguments->limit, "The most clients, and the most services, of each member")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  Runs(command, action, arguments, RunXdsStatus);
}

}  // namespace cairn::client
