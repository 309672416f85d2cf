// The routes by which an owner reports a TTL check: agent/check/pass, warn, fail and update.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CHECK_REPORTS_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CHECK_REPORTS_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/api/consul/shared/node_lookup.h"

namespace cairn::server {

class CheckReports final : public std::enable_shared_from_this<CheckReports> {
 public:
  explicit CheckReports(const ConsulOptionsPtr& options) : options_(options), lookup_(options) {}

  void AddTo(HttpRouter& router);

 private:
  struct Reported {
    v1::InstanceId instance;
    std::string check;  // as heartbeats name it
  };

  void ReportState(v1::InstanceState state, const HttpRequest& request, HttpReply reply);
  void Update(const HttpRequest& request, HttpReply reply);
  void Report(const std::string& node, const std::string& check, v1::InstanceState state,
              const std::string& note, int tries, HttpReply reply);
  // Looks among the instances that the caller sees. Leaves a hint if every caller would find the same.
  std::optional<Reported> FindReported(const Caller& caller, const std::string& node,
                                       const std::string& check);
  void SendReport(const Reported& reported, const std::string& node, const std::string& check,
                  v1::InstanceState state, const std::string& note, int tries, HttpReply reply);

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
  // Where each check was last found, by node and id, so that a report needs no search. A hint has a
  // generation, so the registry answers NOT_FOUND once it is out of date. The map is bounded.
  std::map<std::pair<std::string, std::string>, Reported> checks_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_CHECK_REPORTS_H_
