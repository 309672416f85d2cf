#include "server/systemd.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>

namespace cairn::server {

absl::Status NotifySystemd(std::string_view state) {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable == nullptr ? "" : variable;
  if (path.empty()) return absl::OkStatus();
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if ((path[0] != '/' && path[0] != '@') || path.size() > sizeof(address.sun_path)) {
    return absl::InvalidArgumentError("NOTIFY_SOCKET does not name a Unix socket");
  }
  path.copy(address.sun_path, path.size());
  if (path[0] == '@') address.sun_path[0] = '\0';  // an abstract socket

  const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return absl::ErrnoToStatus(errno, "opening a Unix socket");
  const ssize_t sent =
      sendto(descriptor, state.data(), state.size(), 0, reinterpret_cast<const sockaddr*>(&address),
             static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
  absl::Status status = sent < 0 ? absl::ErrnoToStatus(errno, "sending to NOTIFY_SOCKET") : absl::OkStatus();
  close(descriptor);
  return status;
}

}  // namespace cairn::server
