#include "server/protocols.h"

#include "server/api/shared/protocol.h"

#ifndef CAIRN_PROTOCOL_LIST
#define CAIRN_PROTOCOL_LIST "server/protocols.def"
#endif

namespace cairn::server {

#define CAIRN_PROTOCOL(name) extern const Protocol name;
#include CAIRN_PROTOCOL_LIST
#undef CAIRN_PROTOCOL

std::vector<const Protocol*> Protocols() {
  return {
#define CAIRN_PROTOCOL(name) &(name),
#include CAIRN_PROTOCOL_LIST
#undef CAIRN_PROTOCOL
  };
}

std::vector<Setting> ProtocolSettings() {
  std::vector<Setting> all;
  for (const Protocol* protocol : Protocols())
    all.insert(all.end(), protocol->settings.begin(), protocol->settings.end());
  return all;
}

}  // namespace cairn::server
