#include "server/api/consul/registrations/catalog_request.h"

#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/names/limits.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/known_fields.h"

namespace cairn::server {
namespace {

absl::Status WrongCatalogField(const std::string& name, const char* wanted) {
  return absl::InvalidArgumentError(absl::StrCat("Request decode failed: ", name, " must be ", wanted));
}

absl::Status ReadCatalogText(const ConsulJson& object, const char* name, std::string* text) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_string()) return WrongCatalogField(name, "a string");
  *text = field->get<std::string>();
  return absl::OkStatus();
}

absl::Status ReadCatalogMap(const ConsulJson& object, const char* name,
                            std::map<std::string, std::string>* pairs) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_object()) return WrongCatalogField(name, "an object of strings");
  for (const auto& [key, value] : field->items()) {
    if (!value.is_string()) return WrongCatalogField(name, "an object of strings");
    (*pairs)[key] = value.get<std::string>();
  }
  return absl::OkStatus();
}

absl::Status ReadNodeDetails(const ConsulJson& body, CatalogRequest* request) {
  static const re2::RE2 kUuid("[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}");
  NodeDetails& details = request->details;
  absl::Status status = ReadCatalogText(body, "ID", &details.id);
  if (status.ok()) status = ReadCatalogMap(body, "NodeMeta", &details.meta);
  if (status.ok()) status = ReadCatalogMap(body, "TaggedAddresses", &details.tagged_addresses);
  if (!status.ok()) return status;
  if (!details.id.empty() && !re2::RE2::FullMatch(details.id, kUuid))
    return WrongCatalogField("ID", "a UUID");
  if (const ConsulJson* skip = FindField(body, "SkipNodeUpdate")) {
    if (!skip->is_boolean()) return WrongCatalogField("SkipNodeUpdate", "true or false");
    request->skip_node_update = skip->get<bool>();
  }
  return absl::OkStatus();
}

// Copying and printing JSON recurse, so the depth is checked first.
bool IsNestedDeeper(const ConsulJson& json, int levels) {
  if (!json.is_structured()) return false;
  return levels == 0 || std::any_of(json.begin(), json.end(), [levels](const ConsulJson& inner) {
           return IsNestedDeeper(inner, levels - 1);
         });
}

absl::Status ReadCheckDescription(const ConsulJson& json, ExternalCheck* check) {
  std::string type;
  if (absl::Status status = ReadCatalogText(json, "Type", &type); !status.ok()) return status;
  ConsulJson definition = ConsulJson::object();
  if (const ConsulJson* given = FindField(json, "Definition")) {
    // The deepest field is Header: an object of lists.
    if (!given->is_object() || IsNestedDeeper(*given, 3)) {
      return WrongCatalogField("Definition", "an object with the fields of a check");
    }
    for (const auto& [name, value] : given->items()) {
      // Go's client sends every field, also the unused ones.
      const bool is_unused =
          value.empty() || IsEmptyText(value) || value == "0s" || value == false || value == 0;
      if (!is_unused) definition[name] = value;
    }
  }
  check->description = ConsulJson{{"Type", type}, {"Definition", std::move(definition)}}.dump();
  constexpr size_t kMaxDescriptionBytes = 1024;
  if (check->description.size() <= kMaxDescriptionBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("Type and Definition of check \"", check->id, "\" have ",
                                                 check->description.size(), " bytes as JSON: at most ",
                                                 kMaxDescriptionBytes, " are allowed"));
}

absl::Status ReadExternalCheck(const ConsulJson& json, CatalogRequest* request) {
  if (!json.is_object()) return WrongCatalogField("each check", "an object");
  ExternalCheck& check = request->checks.emplace_back();
  std::string node;
  for (const auto& [name, text] :
       {std::pair("CheckID", &check.id), std::pair("Name", &check.name), std::pair("Status", &check.status),
        std::pair("Notes", &check.notes), std::pair("Output", &check.output),
        std::pair("ServiceID", &check.service_id), std::pair("Node", &node)}) {
    if (absl::Status status = ReadCatalogText(json, name, text); !status.ok()) return status;
  }
  if (check.id.empty()) check.id = check.name;
  if (check.id.empty()) return absl::InvalidArgumentError("a check needs a CheckID or a Name");
  if (!node.empty() && !absl::EqualsIgnoreCase(node, request->node.node)) {
    return absl::InvalidArgumentError(absl::StrCat("check \"", check.id, "\" names node \"", node,
                                                   "\", but the request is for \"", request->node.node,
                                                   "\""));
  }
  return ReadCheckDescription(json, &check);
}

absl::Status ReadExternalChecks(const ConsulJson& body, CatalogRequest* request) {
  if (const ConsulJson* one = FindField(body, "Check"); one != nullptr && !one->empty()) {
    if (absl::Status status = ReadExternalCheck(*one, request); !status.ok()) return status;
  }
  const ConsulJson* several = FindField(body, "Checks");
  if (several == nullptr) return absl::OkStatus();
  if (!several->is_array()) return WrongCatalogField("Checks", "a list of checks");
  for (const ConsulJson& check : *several) {
    if (absl::Status status = ReadExternalCheck(check, request); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<CatalogRequest> ParseCatalogRequest(const ConsulJson& body) {
  CatalogRequest request;
  request.node.node = ConsulTextOf(body, "Node");
  request.node.address = ConsulTextOf(body, "Address");
  request.service = FindField(body, "Service");
  if (absl::Status status = ReadNodeDetails(body, &request); !status.ok()) return status;
  if (request.node.node.empty() || (request.node.address.empty() && !request.skip_node_update)) {
    return absl::InvalidArgumentError("Must provide node and address");
  }
  if (request.node.node.find('/') != std::string::npos) {
    return absl::InvalidArgumentError("a node's name must not have a \"/\"");
  }
  if (absl::Status status = ReadExternalChecks(body, &request); !status.ok()) return status;
  return request;
}

}  // namespace cairn::server
