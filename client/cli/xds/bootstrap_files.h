// The files that tell gRPC and Envoy where the members are.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_CLIENT_CLI_XDS_BOOTSTRAP_FILES_H_
#define CAIRN_CLIENT_CLI_XDS_BOOTSTRAP_FILES_H_

#include <string>
#include <vector>

#include "client/credential_files.h"
#include "client/terminal/json.h"
#include "common/url.h"

namespace cairn::client {

struct XdsBootstrap {
  std::vector<server::Url> members;  // At least one. Either all use TLS or none does.
  ClientTlsFiles tls_files;
  std::string id;
  std::string zone;  // may be empty

  bool tls() const { return members.front().tls; }
};

// Returns one gRPC target for several members, such as "ipv4:A:2379,B:2379". Returns "" if there is none.
std::string TargetOfAllMembers(const XdsBootstrap& bootstrap);

Json GrpcBootstrapFile(const XdsBootstrap& bootstrap);

struct EnvoyProxy {
  server::Url listener;    // an IP address
  std::string name_space;  // of the services that the listener reaches
  std::string token;       // may be empty
};

Json EnvoyBootstrapFile(const XdsBootstrap& bootstrap, const EnvoyProxy& proxy);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_XDS_BOOTSTRAP_FILES_H_
