// Registers the instances that clients store at PATH/SERVICE/ID in the registry's default namespace.
//
// Only the leader works. It compares one node with one instance whenever either has changed, and compares all
// of them at the start of its term. Each command names the generation that it replaces, so a late command
// cannot harm an instance that somebody else has registered meanwhile.
//
// A leader without a path registers nothing. It removes a mirrored instance only when its node is gone, so
// members can get or lose the setting one by one.
//
// Thread safety: the core loop's thread.
// Lifetime:      the dependencies outlive the mirror.
// Survives a crash: the instances. Each names its node in its metadata.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_SERVICE_MIRROR_H_
#define CAIRN_SERVER_API_ZOOKEEPER_SERVICE_MIRROR_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "common/lifetime.h"
#include "common/log.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/system_listener.h"
#include "server/loop/ports.h"
#include "server/services/registry/registry.h"
#include "server/telemetry/families.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::zookeeper {

// Checks the setting. An empty path turns the mirror off.
absl::Status CheckServicesPath(const std::string& path);

class ServiceMirror final : private server::SystemListener {
 public:
  struct Dependencies {
    server::Kernel& kernel;
    server::Registry& registry;
    Caller member;
    Logger& log;
  };

  ServiceMirror(std::string path, const Dependencies& dependencies);
  ~ServiceMirror() override;
  ServiceMirror(const ServiceMirror&) = delete;
  ServiceMirror& operator=(const ServiceMirror&) = delete;

  void AddMetrics(server::MetricFamilies* out) const;

 private:
  struct Name {
    std::string service;
    std::string id;
    auto operator<=>(const Name&) const = default;
  };
  // The state of one term in which this member leads.
  struct Work {
    raft::Term term;
    std::set<Name> due;
    std::set<Name> taken;                // All of these come before the next of `due`, so no name starves.
    std::set<Name> failed;               // These wait for the next tick.
    std::map<Name, WorkSource> sources;  // who has last changed the nodes of some of these names
    bool wants_scan = true;
    std::optional<std::string> scan_from;  // the next key of the running scan
    int awaited = 0;                       // callbacks that must come before the next step
    Lifetime lifetime;
  };

  void OnApplied(std::span<const storage::RevisionEvents> revisions) override;
  void OnStateLeaving() override { work_.reset(); }
  void OnStateReplaced() override {}
  void SetOutOfService(std::string_view /*reason*/) override {}

  bool Leads() const;
  void Tick();
  void BeginTerm();
  void OnChange(const storage::Event& event, const WorkSource& source);
  // Returns nothing unless the key belongs to an instance, or to a node two levels below the followed path.
  std::optional<Name> NameOfKey(std::string_view key) const;
  void Schedule();
  void OnAwaited();
  void Step();
  void ScanSlice();
  // Returns false if a value must first be loaded.
  bool Compare(const Name& name, size_t* bytes);
  Caller CallerFor(const Name& name) const;
  void Register(const Name& name, v1::Instance instance);
  void Deregister(const Name& name, int64_t generation);
  void OnFailure(const Name& name, const absl::Status& status);
  void Warn(std::string_view message, std::string_view path, std::string_view reason);

  const std::string path_;
  server::Kernel& kernel_;
  server::Registry& registry_;
  const Caller member_;
  Logger& log_;
  const std::string instance_prefix_;
  // Changes below this path cause comparisons. Without `path_`, it is the path of an earlier mirror, if any.
  std::string followed_;
  std::unique_ptr<Work> work_;
  std::unique_ptr<server::Timer> timer_;
  server::LogLimiter warnings_;
  uint64_t changes_ = 0;
  uint64_t failures_ = 0;
  uint64_t ignored_ = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_SERVICE_MIRROR_H_
