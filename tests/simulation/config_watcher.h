// A service that follows its configuration: it watches, here or there, goes on from where it was, and says
// whether it runs on what it was sent. It rejects releases whose item kVerdict says that they are bad.
//
// Thread safety: none; the simulator's thread.
#ifndef CAIRN_TESTS_SIMULATION_CONFIG_WATCHER_H_
#define CAIRN_TESTS_SIMULATION_CONFIG_WATCHER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/service/config_service.h"
#include "tests/simulation/config_history.h"
#include "tests/simulation/member.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/service_calls.h"

namespace cairn::sim {

ConfigItemState StateOf(const cairn::v1::ConfigItem& item);
// What a "namespace@number,…" names.
std::map<std::string, uint64_t> ReleasesOf(const std::string& version);
void Fill(const ConfigReader& reader, cairn::v1::ConfigClientIdentity* client);

class ConfigWatcher final : public server::TableWatchSink {
 public:
  static constexpr std::string_view kVerdict = "verdict";
  static constexpr std::string_view kBad = " bad";  // at its end

  struct World {
    Scheduler& scheduler;
    Dice& dice;
    ConfigHistory& history;
    ServiceCalls<server::ConfigService>& calls;
  };
  ConfigWatcher(std::string name_space, ConfigReader reader, const World& world)
      : name_space_(std::move(name_space)), reader_(std::move(reader)), world_(world) {}

  void Connect(Member& member, server::ConfigService& service);
  // Where it stands is kept, or forgotten.
  void Disconnect(bool forget);
  // To be called now and then.
  void Tend();
  // It always reports from now on.
  void Finish() { talks_ = finished_ = true; }

  const ConfigReader& reader() const { return reader_; }
  const Member* member() const { return member_; }
  bool connected() const { return watch_ != nullptr; }
  // What it has, as if it were shown at `revision`.
  ConfigShown ShownAt(int64_t revision) const;
  bool has_any() const { return !version_.empty(); }
  // Since when its rejection of that release has been known to the cluster; infinite future: it is not, or
  // may be put down to something else, for the client has run on the release before.
  absl::Duration RejectedSince(uint64_t release) const;

  // --- TableWatchSink ---
  bool OnResponse(std::shared_ptr<const std::string> bytes) override;
  void OnEnd(absl::Status /*why*/) override { ended_ = true; }

 private:
  void Report();
  uint64_t release() const;

  const std::string name_space_;
  const ConfigReader reader_;
  const World world_;
  std::unique_ptr<server::TableWatch> watch_;
  Member* member_ = nullptr;
  uint64_t connection_ = 0;
  bool full_ = false;  // takes no more for now
  bool ended_ = false;

  ConfigItems items_;  // as of the last complete response
  std::string version_;
  int64_t revision_ = 0;
  std::set<uint64_t> applied_;  // releases of its namespace
  ConfigItems next_;
  bool under_way_ = false;

  bool finished_ = false;
  bool talks_ = true;      // of version_
  bool reported_ = false;  // of version_, on this watch
  absl::Duration report_at_;
  absl::Duration counted_at_ = absl::InfiniteDuration();
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_CONFIG_WATCHER_H_
