#include "server/api/consul/shared/host_agent.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/names/checks.h"
#include "common/names/consul_host.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/known_fields.h"

namespace cairn::server {
namespace {

// Readers of the metadata learn neither the secret nor a password in a definition.
std::string HashWithSecret(const std::string& secret, const std::string& text) {
  constexpr size_t kBytes = 12;
  const std::string both = absl::StrCat(secret, "\n", text);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(both.data()), both.size(), digest.data());
  return absl::WebSafeBase64Escape(std::string(digest.begin(), digest.begin() + kBytes));
}

AgentMark ParseAgentMark(const std::string& text) {
  std::vector<std::string> words = absl::StrSplit(text, ' ');
  words.resize(4);
  return {words[0], words[1], words[2], words[3]};
}

absl::Status CheckRun(const v1::Check& run) {
  v1::Instance holder;
  *holder.add_checks() = run;
  return CheckChecks(holder);
}

// Whoever may write a service can forge its metadata, so an adopted check must be harmless.
bool MayBeAdopted(const v1::Check& run) {
  const v1::HttpCheck& http = run.http();
  return !run.has_ttl() && http.method().empty() && http.headers().empty() && http.body().empty() &&
         CheckRun(run).ok();
}

const char* TypeOfRun(const v1::Check& run) {
  return run.has_http() ? "http" : run.has_tcp() ? "tcp" : run.has_grpc() ? "grpc" : "script";
}

void NameService(const v1::Instance& instance, internal::HostService* service) {
  if (IsConsulNode(instance)) return;
  service->set_id(ServiceIdOf(instance));
  service->set_name(instance.service());
}

}  // namespace

AgentMark AgentMarkOf(const v1::Instance& instance) {
  return ParseAgentMark(MetaOf(instance, consul_host::kAgentKey));
}

AgentMark AgentMarkOf(const v1::Instance& instance, const v1::Check& check) {
  return ParseAgentMark(MetaOf(instance, kAgentCheckKey + check.id()));
}

std::string OwnerOfList(const std::string& secret) { return HashWithSecret(secret, ""); }

// The interval tells it from an external check.
bool IsRunByAgent(const v1::Check& check) {
  return check.ttl().ttl_s() == kEndlessTtlS && check.interval_ms() != 0;
}

std::optional<v1::Check> AdoptableRunOf(const AgentMark& mark) {
  std::string bytes;
  v1::Check run;
  const bool is_valid = absl::Base64Unescape(mark.encoded_run, &bytes) && run.ParseFromString(bytes);
  return is_valid && MayBeAdopted(run) ? std::optional(run) : std::nullopt;
}

absl::StatusOr<HostAgent> HostAgent::Of(const HttpRequest& request, const ConsulCallers& callers) {
  const absl::StatusOr<uint32_t> ttl_s = HostTtlOf(request, callers);
  if (!ttl_s.ok()) return ttl_s.status();
  HostAgent agent;
  agent.ttl_s_ = *ttl_s;
  if (const std::string* secret = request.Header(consul_host::kListHeader)) agent.secret_ = *secret;
  agent.is_from_file_ = request.Header(consul_host::kFromFileHeader) != nullptr;
  agent.restores_ = request.Header(consul_host::kRestoreHeader) != nullptr;
  return agent;
}

void HostAgent::TakeService(const ConsulJson& service, v1::Instance* instance) {
  if (!takes_services()) return;
  ConsulJson without_checks = service;
  for (const auto& field : service.items()) {
    if (IsSameFieldName(field.key(), "Check") || IsSameFieldName(field.key(), "Checks"))
      without_checks.erase(field.key());
  }
  internal::HostService& defined = *change_.mutable_defined();
  defined.set_definition(without_checks.dump());
  defined.set_stamp(HashWithSecret(secret_, defined.definition()));
  (*instance->mutable_metadata())[consul_host::kAgentKey] =
      absl::StrCat(OwnerOfList(secret_), " ", defined.stamp());
}

absl::Status HostAgent::TakeCheck(const ConsulJson& json, const std::string& id,
                                  const std::vector<std::string>& command, v1::Check* check,
                                  v1::Instance* instance) {
  // A default id depends on the other checks of the request.
  ConsulJson with_id = json;
  if (ConsulTextOf(json, "CheckID").empty()) with_id["CheckID"] = id;
  internal::HostCheck& defined = *change_.mutable_defined()->add_checks();
  defined.set_id(id);
  defined.set_definition(with_id.dump());
  defined.set_stamp(HashWithSecret(secret_, absl::StrCat(instance->id(), "\n", defined.definition())));
  std::string& mark = (*instance->mutable_metadata())[kAgentCheckKey + check->id()];
  mark = absl::StrCat(OwnerOfList(secret_), " ", defined.stamp());
  if (restores_) check->clear_begin_state();
  const v1::Check& run = *defined.mutable_run() = *check;
  if (check->has_ttl()) return absl::OkStatus();

  if (absl::Status status = command.empty() ? CheckRun(*check) : absl::OkStatus(); !status.ok())
    return status;
  defined.mutable_command()->Assign(command.begin(), command.end());
  absl::StrAppend(&mark, " ", TypeOfRun(run), " ",
                  MayBeAdopted(run) ? absl::Base64Escape(run.SerializeAsString()) : "");
  check->Clear();
  check->set_id(run.id());
  check->mutable_ttl()->set_ttl_s(kEndlessTtlS);
  check->set_interval_ms(run.interval_ms());
  check->set_begin_state(run.begin_state());
  check->set_remove_after_s(run.remove_after_s());
  return absl::OkStatus();
}

void HostAgent::Settle(const v1::Instance* stored, v1::Instance* changed) {
  Concern(IsConsulNode(*changed) ? "" : ServiceIdOf(*changed));
  // Instances of other APIs have a TTL of their own, or another form of id.
  const bool is_consuls = !IsConsulNode(*changed) && (changed->ttl_s() == 0 || IsBoundToHost(*changed)) &&
                          changed->id() == InstanceIdOf(NodeOf(*changed), ServiceIdOf(*changed));
  if (takes_services() && (is_consuls || IsConsulNode(*changed)))
    NameService(*changed, change_.mutable_defined());
  if (!is_consuls) return;
  auto& metadata = *changed->mutable_metadata();
  uint32_t ttl_s = ttl_s_;
  if (takes_services()) {
    const std::string owner = OwnerOfList(secret_);
    if (AgentMarkOf(*changed).owner != owner) metadata[consul_host::kAgentKey] = owner;
  } else if (stored != nullptr && std::ranges::any_of(changed->checks(), IsRunByAgent)) {
    // Only its agent can keep that check current, so the service stays the agent's.
    metadata[consul_host::kAgentKey] = MetaOf(*stored, consul_host::kAgentKey);
    ttl_s = stored->ttl_s();
  }
  BindToHost(ttl_s, changed);
}

internal::HostChange HostAgent::ChangeAmong(const std::vector<v1::Instance>& of_node) const {
  internal::HostChange change = change_;
  const std::string owner = OwnerOfList(secret_);
  for (const v1::Instance& instance : of_node) {
    if (!IsConsulNode(instance) && AgentMarkOf(instance).owner != owner) continue;
    internal::HostService& present = *change.add_present();
    NameService(instance, &present);
    present.set_generation(instance.generation());
    for (const v1::Check& check : instance.checks())
      present.add_checks()->set_stamp(AgentMarkOf(instance, check).stamp);
  }
  return change;
}

}  // namespace cairn::server
