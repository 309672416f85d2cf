// Lets one publication of a namespace run at a time. Otherwise each would outdate the base of the others.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_QUEUE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_QUEUE_H_

#include <list>
#include <memory>
#include <set>
#include <string>

#include "server/services/config/service/config_store.h"

namespace cairn::server {

class PublicationQueue : public ServicePart {
 public:
  explicit PublicationQueue(Loop& loop) : loop_(loop) {}

  // If `admitted` gets OK, the caller must call Leave() later.
  void Enter(const std::string& name, Checked admitted);
  void Leave(const std::string& name);
  void FailAll(const absl::Status& why);

 private:
  struct Waiting {
    std::string name;
    Checked admitted;
    std::unique_ptr<Timer> time_limit;
  };
  void EndWait(std::list<Waiting>::iterator place, const absl::Status& status);

  Loop& loop_;
  std::set<std::string> busy_;
  std::list<Waiting> waiting_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLICATION_QUEUE_H_
