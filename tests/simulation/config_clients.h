// Dynamic configuration on the simulated members, and who uses it: publishers and operators of rollouts,
// readers, and services that follow their configuration (config_watcher.h).
//
// There are two namespaces: a service's own, and one that it has for a parent. Each member runs the
// production service on its kernel; no door.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_CONFIG_CLIENTS_H_
#define CAIRN_TESTS_SIMULATION_CONFIG_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/services/config/service/config_service.h"
#include "tests/simulation/client.h"
#include "tests/simulation/config_history.h"
#include "tests/simulation/config_watcher.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_calls.h"
#include "tests/simulation/service_clients.h"

namespace cairn::sim {

class ConfigClients final : public ServiceClients {
 public:
  struct Options {
    double clock_error = 0;
    // Of some values, so that releases have several parts.
    size_t large_value_bytes = 0;
    bool bakes = false;  // The service's rollouts advance by themselves.
  };
  // `keys`: what the clients of keys see of the same revisions.
  ConfigClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                const Options& options);
  ~ConfigClients() override;

  // --- ServiceClients ---
  void Start() override;
  // One last release that nobody can run on is rolled out, then no more.
  void Finish() override;
  void OnStart(Member& member) override;
  const std::string& violation() const override { return history_.violation(); }
  bool incomplete() const override { return history_.incomplete(); }
  std::string CheckEnd(const std::vector<Member*>& members, absl::Duration healed) override;
  ServiceCounts counts() const override {
    return {.operations = calls_.made(),
            .acknowledged = calls_.acknowledged(),
            .releases = history_.releases(),
            .rollouts = history_.rollouts(),
            .guard_aborts = history_.guard_aborts(),
            .baked_steps = history_.baked_steps(),
            .incomplete = history_.incomplete()};
  }

 private:
  void OnApplied(const storage::RevisionEvents& revision) override;
  void OnState(int64_t revision) override { history_.OnMemberStart(revision); }
  void OnStop(Member& member) override;
  server::ConfigService* Of(const Member& member) const;

  void Operate();
  void PublishEdit(const std::string& name);
  void PublishDraft(const std::string& name);
  void DiscardDraft(const std::string& name, const std::string& draft);
  void Rollback(const std::string& name);
  void PublishLast();
  void MoveRollout(const std::string& name);
  void SetRetention(const std::string& name);
  void Delete(const std::string& name);

  std::string NewComment(std::string_view verdict);
  // Draws what is changed.
  void Edit(const std::string& comment, ConfigAsked* asked, cairn::v1::ConfigEdit* edit);
  void DrawRollout(ConfigAsked* asked);
  // Fills in what all kinds of publications say, and notes that it is asked for.
  template <typename Request>  // PublishRequest, RollbackRequest
  void Describe(const std::string& comment, ConfigAsked asked, Request* request);
  using Publishing = std::function<void(absl::StatusOr<cairn::v1::PublishResponse>)>;
  Publishing Answer(const std::string& comment, std::function<void(bool ok)> then = nullptr);

  void Read();
  void ReadEffective(const std::string& name);
  void ReadRelease(const std::string& name);
  void TendWatchers();
  std::string CheckMember(Member& member);

  Scheduler& scheduler_;
  Dice dice_;
  MemberPicker pick_;
  ServiceCalls<server::ConfigService> calls_;
  const Options options_;
  ConfigHistory history_;
  std::vector<std::unique_ptr<ConfigWatcher>> watchers_;
  std::map<raft::NodeId, std::unique_ptr<server::ConfigService>> served_;
  uint64_t publications_ = 0;
  bool finished_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_CONFIG_CLIENTS_H_
