// etcd's v2 API on the keys of etcd's space: v2's /a/b is v3's key /a/b (storage/tables/v2keys/v2_rules.h).
//
//   /v2/keys/…      GET, PUT, POST, DELETE: all of v2's options; watches
//   /v2/members, /v2/members/leader, /v2/machines, /v2/stats/{self,leader,store}   GET
//
// Reads are of this member's state, as in etcd, unless quorum=true is asked for. Indexes are revisions.
//
// Thread safety: the core loop's thread.
// Lifetime:      outlives the routers it was added to and their connections; the kernel outlives it.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_DOOR_H_
#define CAIRN_SERVER_API_V2KEYS_V2_DOOR_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "common/lifetime.h"
#include "server/api/v2keys/v2_events.h"
#include "server/api/v2keys/v2_reader.h"
#include "server/api/v2keys/v2_request.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

struct V2DoorOptions {
  Kernel* kernel = nullptr;
  Caller listener = Caller::Anonymous();  // follows all changes, for the watches of all clients
  std::string name;                       // of this member
  size_t max_request_bytes = 1536 << 10;
  size_t max_waiting = 4'000;  // watches; one more is refused
};

class V2Door {
 public:
  explicit V2Door(const V2DoorOptions& options);

  void AddTo(HttpRouter& router);

 private:
  void Serve(const HttpRequest& request, HttpReply reply);
  void Read(const V2Request& request, HttpReply reply);
  void Wait(const V2Request& request, HttpReply reply);
  void Change(V2Request request, HttpReply reply);
  // For /v2/stats/store: "gets", "sets", …
  void Count(const std::string& what, bool success);

  // --- v2_members.cc ---
  void AddMembers(HttpRouter& router);
  HttpResponse Members() const;
  HttpResponse Leader() const;
  HttpResponse Machines() const;
  HttpResponse StatsOfSelf() const;
  HttpResponse StatsOfLeader() const;
  HttpResponse StatsOfStore() const;

  const V2DoorOptions options_;
  Kernel& kernel_;
  std::map<std::string, uint64_t> counts_;
  V2Events events_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_DOOR_H_
