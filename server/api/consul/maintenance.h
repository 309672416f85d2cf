// The routes that put a service or the caller's whole node into maintenance, which is a manual critical
// state.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_MAINTENANCE_H_
#define CAIRN_SERVER_API_CONSUL_MAINTENANCE_H_

#include <memory>
#include <string>
#include <utility>

#include "server/api/consul/instance_changes.h"

namespace cairn::server {

class ConsulMaintenance final : public std::enable_shared_from_this<ConsulMaintenance> {
 public:
  ConsulMaintenance(const ConsulOptionsPtr& options, std::shared_ptr<InstanceChanges> changes)
      : options_(options), lookup_(options), changes_(std::move(changes)) {}

  void AddTo(HttpRouter& router);

 private:
  void PutService(const HttpRequest& request, HttpReply reply);
  void PutNode(const HttpRequest& request, HttpReply reply);
  void MaintainService(const v1::Instance& instance, bool on, const std::string& reason, HttpReply reply);
  // Disables the services that have no manual state, and later restores only those.
  void MaintainNode(const ConsulCaller& node, bool on, const std::string& reason, HttpReply reply);
  // In these two, an empty note ends the maintenance.
  void MaintainRecord(const Caller& caller, const ConsulCaller& node, const std::string& note,
                      ConsulFinished done);
  void MaintainServices(const Caller& caller, const std::string& node, const std::string& note,
                        ConsulFinished done);

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
  const std::shared_ptr<InstanceChanges> changes_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_MAINTENANCE_H_
