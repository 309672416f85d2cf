// The fields that filters may name (ConsulFilter::Parse), including those that answers omit when empty.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_FILTER_SAMPLES_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_FILTER_SAMPLES_H_

#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

ConsulJson NodeSample();
ConsulJson CheckSample();
ConsulJson AgentServiceSample();
ConsulJson CatalogServiceSample();
ConsulJson HealthSample();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_FILTER_SAMPLES_H_
