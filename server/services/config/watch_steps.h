// What watches are sent: to get from one view (ConfigView) to another, or to hear that nothing has changed.
// Encoded once, and its bytes shared by all who go the same way.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_WATCH_STEPS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_WATCH_STEPS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/services/config/catalog.h"
#include "server/services/config/view.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct ConfigWatchStep {
  std::vector<std::shared_ptr<const std::string>> parts;  // WatchConfigResponses; the last one is complete
  storage::Revision revision;                             // of the last part's header
};
using ConfigWatchStepPtr = std::shared_ptr<const ConfigWatchStep>;

// A configuration as one client has it, or is to have it.
struct ClientView {
  bool operator==(const ClientView&) const = default;

  ConfigViewPtr view = nullptr;  // null: nothing yet
  Withheld withheld = {};
  // The client has resumed its watch, and may have each secret with or without its value.
  bool withheld_is_unknown = false;
};

class ConfigWatchSteps {
 public:
  using HeaderFor = std::function<cairn::v1::ConfigHeader(storage::Revision revision)>;

  // `catalog` and `secrets` are borrowed.
  ConfigWatchSteps(const ConfigCatalog& catalog, const Secrets& secrets, HeaderFor header)
      : catalog_(catalog), secrets_(secrets), header_(std::move(header)) {}

  // `from` without a view: the full state; `reset`: and it says so. `changed`: since when the client is to
  // have `to`. The step's revision is `at_least` that. Fails as Secrets::Show() does.
  absl::StatusOr<ConfigWatchStepPtr> Between(const ClientView& from, const ClientView& to,
                                             storage::Revision changed, storage::Revision at_least,
                                             bool reset);
  // That everything up to the catalog's revision has been sent.
  std::shared_ptr<const std::string> Progress();

  uint64_t responses_made() const { return responses_made_; }

 private:
  absl::StatusOr<ConfigWatchStep> Make(const ClientView& from, const ClientView& to,
                                       storage::Revision changed, bool reset);

  const ConfigCatalog& catalog_;
  const Secrets& secrets_;
  const HeaderFor header_;
  std::map<std::string, ConfigWatchStepPtr> steps_;  // by versions, withheld secrets and age; few
  size_t bytes_ = 0;                                 // put there since it was empty
  std::shared_ptr<const std::string> progress_;
  storage::Revision progress_revision_;
  uint64_t progress_age_ms_ = 0;
  uint64_t responses_made_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_WATCH_STEPS_H_
