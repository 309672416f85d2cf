// External checks: those of catalog/register. Nobody here runs them and they never expire. An outside monitor
// registers each new status.
//
// They are stored as TTL checks with kEndlessTtlS, so they count for DNS, sessions and all other APIs. Their
// output and definition are metadata of the instance.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_EXTERNAL_CHECKS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_EXTERNAL_CHECKS_H_

#include <string>

#include "absl/status/status.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

struct ExternalCheck {
  std::string id;
  std::string name;
  std::string status;
  std::string notes;
  std::string output;
  std::string service_id;  // empty: a check of the node
  // A JSON object with Type and Definition. Monitors read it back to learn what to run.
  std::string description;
};

// Replaces the instance's check of the same id. Returns INVALID_ARGUMENT for an unknown status.
absl::Status AddExternalCheck(const ExternalCheck& check, cairn::v1::Instance* instance);

bool IsExternalCheck(const cairn::v1::Check& check);
// `id` is the id that Consul's clients use.
bool HasExternalCheck(const std::string& id, const cairn::v1::Instance& instance);

// Copies output and description of the external checks that `changed` kept from `known`. Drops those of
// checks that it no longer has.
void SyncExternalTexts(const cairn::v1::Instance& known, cairn::v1::Instance* changed);

// Clears the status of each external check of `wanted` that `known` already has in that status.
void ClearUnchangedStatus(const cairn::v1::Instance& known, cairn::v1::Instance* wanted);

// Adds output, type and definition to an element of ChecksJson(instance), if it is an external check.
void ShowExternalTexts(const cairn::v1::Instance& instance, ConsulJson* check);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_EXTERNAL_CHECKS_H_
