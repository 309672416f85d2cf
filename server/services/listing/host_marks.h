// Tells the store which instances their hosts keep out of use. Only the catalog knows that. The store needs
// it to count the healthy instances of a service: for the health floor, for drains and for flap damping.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_LISTING_HOST_MARKS_H_
#define CAIRN_SERVER_SERVICES_LISTING_HOST_MARKS_H_

#include <cstddef>
#include <map>
#include <string>

#include "common/lifetime.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

class HostMarks {
 public:
  HostMarks(MemberKernel& kernel, RegistryService& registry) : kernel_(kernel), registry_(registry) {}

  void OnChanged(const InstanceChanged& change);
  void OnRebuilt();
  // Call this every second.
  void ProposeSoon();

 private:
  void Note(const CatalogInstance& instance, bool exists);
  void Propose();

  MemberKernel& kernel_;
  RegistryService& registry_;
  std::map<std::string, internal::HostMark> missing_;  // by key of the record
  size_t pending_ = 0;                                 // commands, or the posted call
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_HOST_MARKS_H_
