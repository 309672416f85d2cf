// Reads the file of --receivers-file, and the secrets that it names.
//
// A chat's URL is a secret too, so no error quotes one.
//
// Thread safety: free functions. They wait for the disk.
#ifndef CAIRN_SERVER_SERVICES_WEBHOOK_RECEIVERS_FILE_H_
#define CAIRN_SERVER_SERVICES_WEBHOOK_RECEIVERS_FILE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/crypto/secret.h"
#include "common/names/check_url.h"
#include "server/services/events/event_filter.h"

namespace cairn::server {

struct Receiver {
  std::string name;
  CheckUrl url;
  Secret key;               // for signatures; empty: the posts have none
  std::string authorities;  // PEM; empty: those of the system
  EventFilter filter;
  // These hashes show a change of the settings.
  uint64_t url_hash = 0;
  uint64_t filter_hash = 0;
};

// An empty path gives no receivers. Errors are INVALID_ARGUMENT, and name the file and the line.
absl::StatusOr<std::vector<Receiver>> ReadReceivers(const std::string& path);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_WEBHOOK_RECEIVERS_FILE_H_
