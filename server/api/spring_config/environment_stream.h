// Streams an application's environment. It watches each source, and sends the whole environment when one
// changes.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_ENVIRONMENT_STREAM_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_ENVIRONMENT_STREAM_H_

#include <string>

#include "server/api/shared/server_sent_events.h"
#include "server/api/shared/shared_answers.h"
#include "server/api/spring_config/answers.h"
#include "server/services/config/config.h"

namespace cairn::server::spring {

// The answers and events that Spring's clients share.
struct SpringAnswers {
  rpc::RequestWorker& worker;
  SharedAnswers<HttpResponse> kept = SharedAnswers<HttpResponse>(16 << 20);
};

struct StreamWish {
  // Reads the client's identity from the query, and the revision from the header Last-Event-ID.
  static absl::StatusOr<StreamWish> Of(HttpRequest http, const ConfigRequest& request,
                                       const StreamChecks& offered);

  ConfigRequest request;
  std::string path, peer;
  StreamChecks checks;
  v1::WatchConfigRequest watch = {};  // without a namespace
};

// The references must outlive the client's connection.
void StreamEnvironment(Loop& loop, Config& config, SpringAnswers& answers, StreamWish wish, HttpReply reply);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_ENVIRONMENT_STREAM_H_
