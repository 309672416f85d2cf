// Writes the answers of Spring Cloud Config.
//
// Thread safety: pure functions. They can take a second, so they do not run on the core loop.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_ANSWERS_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_ANSWERS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/api/shared/shared_answers.h"
#include "server/api/spring_config/config_request.h"
#include "server/wire/http/http_message.h"

namespace cairn::server::spring {

struct FetchedSource {
  SourceName name;
  std::string config;  // an encoded cairn.v1.GetConfigResponse
};

// Rights do not change an answer, because a caller who may not read a secret gets no sources.
AnswerKey KeyOfAnswer(const ConfigRequest& request, const std::vector<FetchedSource>& sources);

// The strongest source comes first.
absl::StatusOr<HttpResponse> WriteAnswer(const ConfigRequest& request,
                                         const std::vector<FetchedSource>& sources);

// Returns the data of a stream's event: the environment as one line of JSON, with `versions` and `secrets`.
// If the sources cannot be read, `error` replaces the environment, so that the client can reject them.
std::string WriteEvent(const ConfigRequest& request, const std::vector<FetchedSource>& sources);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_ANSWERS_H_
