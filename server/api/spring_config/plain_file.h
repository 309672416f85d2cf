// Finds the item that a request for a plain file names.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_PLAIN_FILE_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_PLAIN_FILE_H_

#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/api/spring_config/config_request.h"

namespace cairn::server::spring {

struct ParsedSource {
  SourceName name;
  v1::GetConfigResponse config;
};

// The strongest source comes first. As on the Config Server, `logback-prod.xml` stands for `logback.xml` in
// the profile `prod`, and the first profile with such a file wins. Returns null if no source has the file.
const v1::ConfigItem* FindPlainFile(const ConfigRequest& request, const std::vector<ParsedSource>& sources);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_PLAIN_FILE_H_
