// What clients of this member said of the targets of rollouts that run, and who left without a word. It
// outlives their watches: a service that cannot run on a configuration may well end, and be started again by
// whoever watches over it.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_REPORTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_REPORTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"
#include "proto/internal/config.pb.h"
#include "server/services/config/catalog.h"
#include "server/services/config/view.h"

namespace cairn::server {

// Identifies a client of a namespace. Clients of different users differ, even if they have the same id.
// `user` is empty without a login, and below feature level kOwners.
std::string ConfigClientKey(std::string_view name_space, std::string_view client_id,
                            std::string_view user = {});
// Names the client with this key in what members say of a rollout (ConfigTotals).
uint64_t ConfigClientHash(std::string_view client_key);

struct ClientReport {
  // The caller's user, or "" without a login. nullopt if rights do not count, so that any client can be
  // meant.
  std::optional<std::string> user;
  cairn::v1::ReportConfigRequest request;
};

class RolloutReports {
 public:
  // By ConfigClientKey: why.
  using Rejections = std::map<std::string, std::string>;
  // By ConfigClientHash: when they left first.
  using Left = std::map<uint64_t, absl::Duration>;

  // Borrowed.
  explicit RolloutReports(const ConfigCatalog& catalog) : catalog_(catalog) {}

  // A client said it of the configuration that it has; `given`: what of that it may have by rollouts.
  // `key` is the client's ConfigClientKey, here and below.
  void Take(const std::string& key, const cairn::v1::ReportConfigRequest& request, const ConfigView& has,
            const std::vector<ConfigChain::Given>& given);
  // A client that has said nothing of the configuration that it has leaves.
  void Leave(const std::string& key, const ConfigView& has, const std::vector<ConfigChain::Given>& given,
             absl::Duration now);
  // A client that has gone from here is elsewhere by now. When it runs on the target there, which the version
  // tells, it takes back its rejection; the version is empty when it has said nothing.
  void TakeBack(const std::string& key, const std::string& version);
  // Of rollouts that do not run any more.
  void ForgetEnded();

  // `client`: its ConfigClientHash. Also when something else in its configuration has changed since, which it
  // may not have answered yet, or rejected.
  bool HasApplied(int64_t rollout, uint64_t client) const;
  Rejections RejectionsOf(int64_t rollout) const;
  // In this step; nullptr: nobody.
  const Left* LeftOf(int64_t rollout, uint32_t step) const;

 private:
  struct Reports {
    ReleaseName target;
    Rejections rejections;
    // By ConfigClientHash, the (hashed) version with which it came: who rejects another that has the target
    // too rejects what else is in it.
    std::map<uint64_t, uint64_t> applied;
    // Within the step; a later one judges anew.
    uint32_t step = 0;
    Left left;
  };

  const ConfigCatalog& catalog_;
  std::map<int64_t, Reports> reports_;  // by rollout
};

// Adds up what this member says of a rollout: its watches, and what is known of clients that have gone.
class RolloutCount {
 public:
  RolloutCount(const RolloutReports& reports, const ConfigNamespace& rolling_out);

  // It watches, selected or not.
  void NoteHere(uint64_t client) {
    if (left_ != nullptr && left_->contains(client)) back_.insert(client);
  }
  // A client that watches and is selected, and what it says of the target; once each.
  void Add(const std::string& key, cairn::v1::ConfigClientState state, const std::string& reason);
  void FillIn(absl::Duration now, internal::ConfigTotals* totals) const;

 private:
  const std::string& rolling_out_;
  RolloutReports::Rejections rejections_;
  const RolloutReports::Left* left_;
  std::set<uint64_t> back_;  // of those
  uint32_t others_ = 0;      // who are selected and have not rejected it
  uint32_t applied_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_REPORTS_H_
