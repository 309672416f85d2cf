// Runs one seed of the simulator, and writes its committed log with this build's final state as a data
// directory. The `replay` of another build can then compare its own result with that state.
//
//   random_log DATA_DIR SEED LEVEL SECONDS [ENTRIES]
//
// LEVEL is the newest feature level that the simulated members know. SECONDS is the simulated time with
// faults. ENTRIES cuts the log after that many entries. The program prints the number of entries.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/tables/consul/consul_rules.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/v2keys/v2_rules.h"
#include "tests/released/logs.h"
#include "tests/simulation/cluster.h"

namespace cairn::released {
namespace {

constexpr int kKeyCommands = 150;
constexpr int kExtraCommands = kKeyCommands + 40;
constexpr int kInstances = 5;
constexpr char kStateDirectory[] = "state.1";

std::vector<raft::Entry> SimulatedLog(uint64_t seed, uint32_t level, uint32_t seconds) {
  sim::RunOptions options;
  options.seed = seed;
  options.faulty_time = absl::Seconds(seconds);
  options.newest_level = static_cast<storage::Level>(level);
  sim::Cluster cluster(options);
  cluster.invariants().KeepEntries();
  const sim::RunReport report = cluster.Run();
  CAIRN_CHECK(report.violation.empty()) << "seed " << seed << " fails in the simulator: " << report.violation;
  return cluster.invariants().CommittedLog();
}

// Draws the commands that the simulator's clients do not send: etcd's v2 API, most of Consul's verbs, and
// expiries after hours. It uses few names, so that the commands affect each other.
class ExtraCommands {
 public:
  ExtraCommands(uint64_t seed, storage::Store& store) : dice_(seed), store_(store) {}

  internal::Command Next() {
    const int number = drawn_++;
    internal::Command command;
    internal::RegistryCommand registry;
    if (number < kKeyCommands) {
      DrawKeyCommand(command);
    } else if (number == kKeyCommands) {
      DrawHealthPlan(*registry.mutable_health_plan());
    } else if (number <= kKeyCommands + kInstances) {
      DrawRegistration(number - kKeyCommands - 1, *registry.mutable_register_());
    } else if (dice_.Chance(0.1)) {
      DrawRegistration(Below(kInstances), *registry.mutable_register_());
    } else {
      DrawExpiry(/*share=*/0.7, *command.mutable_lease_expire());  // A long outage of the service.
    }
    return registry.ByteSizeLong() == 0 ? command : storage::CommandOf(registry);
  }

 private:
  uint64_t Below(uint64_t end) { return dice_.Next() % end; }
  std::string Value() { return absl::StrCat("v", Below(2)); }
  uint64_t RecentRevision() { return std::max<int64_t>(1, store_.revision().value() - Below(4)); }

  std::string Path() {
    std::string path;
    for (uint64_t depth = 1 + Below(3); depth > 0; --depth) absl::StrAppend(&path, "/", Below(2));
    return path;
  }

  std::string Session() const {
    return absl::StrCat("00000000-0000-0000-0000-", 100'000'000'000 + sessions_);
  }

  void DrawKeyCommand(internal::Command& command) {
    internal::ConsulCommand consul;
    if (dice_.Chance(0.08)) {
      DrawExpiry(/*share=*/0.3, *command.mutable_lease_expire());
    } else if (dice_.Chance(0.08)) {
      DrawSessionChange(consul);
      command = storage::CommandOf(consul);
    } else if (dice_.Chance(0.55)) {
      internal::V2Command v2;
      DrawV2(v2);
      command = storage::CommandOf(v2);
    } else {
      internal::ConsulTxn& txn = *consul.mutable_txn();
      for (uint64_t count = 1 + Below(2); count > 0; --count) DrawConsul(*txn.add_ops());
      command = storage::CommandOf(consul);
    }
  }

  void DrawExpiry(double share, internal::LeaseExpire& expiry) {
    expiry.set_term(store_.applied_term().value());
    for (const storage::LeaseInfo& lease : store_.AllLeases()) {
      if (dice_.Chance(share)) expiry.add_ids(lease.id.value());
    }
  }

  void DrawHealthPlan(internal::HealthPlan& plan) {
    const auto stored = store_.FindSystem(std::string(1, storage::kHealthPlanTable));
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): the check does not see through StatusOr.
    if (stored.ok() && stored->has_value()) CAIRN_CHECK(plan.ParseFromString(*(*stored)->bytes));
    plan.set_epoch(plan.epoch() + 1);
    plan.set_floor_percent(30 * Below(4));
  }

  void DrawRegistration(uint64_t instance, internal::InstanceRegistration& registration) {
    registration.mutable_key()->set_namespace_("default");
    registration.mutable_key()->set_service("outage");
    registration.mutable_key()->set_id(absl::StrCat(instance));
    registration.set_ttl_s(2 + Below(100));
    if (dice_.Chance(0.3)) registration.set_remove_after_s(1 + Below(40'000));
  }

  void DrawSessionChange(internal::ConsulCommand& consul) {
    has_session_ = !has_session_;
    if (!has_session_) return consul.mutable_end_session()->set_id(Session());
    ++sessions_;
    consul.mutable_create_session()->set_id(Session());
    internal::ConsulSession& session = *consul.mutable_create_session()->mutable_session();
    session.set_node("node");
    session.set_lock_delay_ns(Below(100) * 1'000'000'000);
    session.set_delete_keys(dice_.Chance(0.5));
  }

  void DrawV2(internal::V2Command& v2) {
    v2.set_kind(static_cast<internal::V2Command::Kind>(Below(internal::V2Command::DELETE + 1)));
    v2.set_path(Path());
    v2.set_dir(dice_.Chance(0.25));
    if (dice_.Chance(0.15)) v2.set_prev_value(Value());
    if (dice_.Chance(0.15)) v2.set_prev_index(RecentRevision());
    if (v2.kind() == internal::V2Command::DELETE) {
      v2.set_recursive(dice_.Chance(0.5));
      return;
    }
    if (dice_.Chance(0.4)) {
      v2.set_ttl_s(1 + static_cast<int64_t>(Below(100)));
      v2.set_expires_ms(1000 * v2.ttl_s());
      v2.set_refresh(v2.kind() == internal::V2Command::UPDATE && dice_.Chance(0.5));
    }
    if (!v2.dir() && !v2.refresh()) v2.set_value(Value());
  }

  void DrawConsul(internal::ConsulOp& op) {
    op.set_verb(static_cast<internal::ConsulVerb>(1 + Below(internal::CONSUL_VERB_DELETE_CAS)));
    if (dice_.Chance(0.4)) op.set_verb(has_session_ ? internal::CONSUL_VERB_LOCK : internal::CONSUL_VERB_SET);
    op.set_session(Session());
    // Some keys begin with a slash, which makes them visible to the v2 API too.
    op.set_key(Path().substr(dice_.Chance(0.2) ? 0 : 1));
    op.set_value(Value());
    op.set_flags(Below(3));
    op.set_index(dice_.Chance(0.4) ? 0 : RecentRevision());
  }

  sim::Dice dice_;
  storage::Store& store_;
  int drawn_ = 0;
  uint64_t sessions_ = 0;
  bool has_session_ = false;
};

void CheckOk(const absl::Status& status) { CAIRN_CHECK(status.ok()) << status; }

void WriteLog(const std::string& path, const std::vector<raft::Entry>& entries) {
  std::promise<absl::AnyInvocable<void()>> completion;
  storage::RocksDbLogStoreOptions options;
  options.path = path;
  options.create = true;
  options.post = [&completion](absl::AnyInvocable<void()> work) { completion.set_value(std::move(work)); };
  const auto log = storage::RocksDbLogStore::Open(std::move(options));
  CheckOk(log.status());
  CheckOk((*log)->SetStateDirectory(kStateDirectory));
  storage::LogWrite write;
  write.hard_state = raft::HardState{entries.back().term, raft::NodeId(0), entries.back().index};
  write.entries = entries;
  (*log)->Append(std::move(write), CheckOk);
  completion.get_future().get()();
}

void WriteState(const std::string& path, const storage::StateEngine& state) {
  storage::RocksDbStateEngineOptions options;
  options.path = path;
  options.create = true;
  options.post = [](absl::AnyInvocable<void()> /*work*/) {};
  const auto engine = storage::RocksDbStateEngine::Open(std::move(options));
  CheckOk(engine.status());
  // `replay` reads only this family, which has the applied index and the state hash.
  const std::unique_ptr<storage::StateBatch> batch = (*engine)->NewBatch();
  for (auto rows = state.Scan(storage::Family::kMeta, "", ""); rows->Valid(); rows->Next()) {
    batch->Put(storage::Family::kMeta, rows->key(), rows->value());
  }
  CheckOk((*engine)->Write(*batch));  // The engine's destructor flushes.
}

int Main(const std::vector<std::string>& arguments) {
  uint64_t seed = 0;
  uint32_t level = 0;
  uint32_t seconds = 0;
  size_t limit = SIZE_MAX;
  if (arguments.size() < 4 || arguments.size() > 5 || !absl::SimpleAtoi(arguments[1], &seed) ||
      !absl::SimpleAtoi(arguments[2], &level) || !absl::SimpleAtoi(arguments[3], &seconds) ||
      (arguments.size() == 5 && !absl::SimpleAtoi(arguments[4], &limit)) || limit == 0) {
    std::cerr << "usage: random_log DATA_DIR SEED LEVEL SECONDS [ENTRIES]\n";
    return 2;
  }

  std::vector<raft::Entry> log = SimulatedLog(seed, level, seconds);
  CAIRN_CHECK(!log.empty()) << "seed " << seed << " committed nothing";
  log.resize(std::min(log.size(), limit));
  Replayer replayer;
  for (const raft::Entry& entry : log) replayer.Apply(entry);

  ExtraCommands extra(seed, replayer.store());
  for (int i = 0; i < kExtraCommands && log.size() < limit; ++i) {
    internal::CommandBatch batch;
    *batch.add_commands() = extra.Next();
    log.push_back({log.back().term, log.back().index + 1, raft::EntryType::kCommand,
                   std::make_shared<const std::string>(batch.SerializeAsString())});
    replayer.Apply(log.back());
  }

  const std::string state = absl::StrCat(arguments[0], "/", kStateDirectory);
  std::filesystem::create_directories(state);
  WriteLog(arguments[0] + "/raft", log);
  WriteState(state + "/db", replayer.engine());
  std::cout << log.size() << '\n';
  return 0;
}

}  // namespace
}  // namespace cairn::released

int main(int argc, char** argv) { return cairn::released::Main({argv + 1, argv + argc}); }
