// Whether a service on this member answers, and what its callers are told if it does not.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_SERVING_H_
#define CAIRN_SERVER_CORE_KERNEL_SERVING_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace cairn::server {

class Serving {
 public:
  static absl::Status Stopping() { return absl::UnavailableError("this member stops: use another"); }

  // OK, or why nothing is served.
  absl::Status Check() const {
    if (stopped_) return Stopping();
    if (out_of_service_.empty()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("this member serves nothing: ", out_of_service_, "; use another"));
  }

  // For good. False: it had stopped already.
  bool Stop() { return !std::exchange(stopped_, true); }
  bool stopped() const { return stopped_; }
  // Because of `reason`; an empty one: it serves again.
  void SetOutOfService(std::string_view reason) { out_of_service_ = reason; }

 private:
  bool stopped_ = false;
  std::string out_of_service_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_SERVING_H_
