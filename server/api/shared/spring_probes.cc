#include "server/api/shared/spring_probes.h"

#include <utility>

namespace cairn::server {

namespace {

HttpResponse ActuatorAnswer(int status, const char* json) {
  HttpResponse response = HttpResponse::Text(status, json);
  response.content_type = "application/json";
  return response;
}

HttpResponse ActuatorHealth(bool is_up) {
  return is_up ? ActuatorAnswer(200, R"({"status":"UP"})") : ActuatorAnswer(503, R"({"status":"DOWN"})");
}

void ServeLiveness(const HttpRequest& /*request*/, HttpReply reply) { reply(ActuatorHealth(true)); }

void ServeActuatorInfo(const HttpRequest& /*request*/, HttpReply reply) { reply(ActuatorAnswer(200, "{}")); }

}  // namespace

void AddSpringProbes(HttpRouter& router, const std::function<void(ProbeDone)>& probe) {
  for (const char* path : {"/", "/health", "/actuator/health", "/actuator/health/readiness"}) {
    router.Add("GET", path, Rule::kOpen, [probe](const HttpRequest& /*request*/, HttpReply reply) {
      probe([reply = std::move(reply)](bool can_read) mutable { reply(ActuatorHealth(can_read)); });
    });
  }
  router.Add("GET", "/actuator/health/liveness", Rule::kOpen, ServeLiveness);
  router.Add("GET", "/actuator/info", Rule::kOpen, ServeActuatorInfo);
}

}  // namespace cairn::server
