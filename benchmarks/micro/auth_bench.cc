// What rights cost: one decision, and the longest turn of the loop while all watches are checked again.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "benchmark/benchmark.h"
#include "common/check.h"
#include "server/core/watch/watch_hub.h"
#include "storage/auth/authorize.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/server/core/watch/fake_store.h"

namespace cairn::server {
namespace {

constexpr int kUsers = 1000;
constexpr int kRanges = 100;  // of each user

std::string UserName(int user) { return absl::StrCat("user-", user); }
std::string KeyPrefix(int user, int range) { return absl::StrCat("/teams/", user, "/service-", range, "/"); }

class NoLeases final : public storage::StoreFacts {
 public:
  std::string_view CreatorOfSession(std::string_view /*session*/) const override { return {}; }
  bool knows_grants() const override { return true; }
  bool knows_secrets() const override { return true; }
  bool AllKeysOfSession(std::string_view, absl::FunctionRef<bool(std::string_view)>) const override {
    return true;
  }
  bool AllKeysOfLease(int64_t, absl::FunctionRef<bool(std::string_view)>) const override { return true; }
};

// Each user has one role with kRanges prefixes that do not touch each other.
class Users {
 public:
  Users() {
    internal::AuthStateRecord state;
    state.set_enabled(true);
    CAIRN_CHECK(table_.SetRow(storage::kAuthStateKey, state.SerializeAsString()));
    for (int user = 0; user < kUsers; ++user) {
      internal::UserRecord record;
      record.add_roles(UserName(user));
      record.set_credentials(1);
      CAIRN_CHECK(
          table_.SetRow(std::string(storage::kUserPrefix) + UserName(user), record.SerializeAsString()));
      WriteRole(user);
    }
  }

  // A change of any role makes the table merge the ranges of all users again.
  void WriteRole(int user) {
    internal::RoleRecord role;
    for (int range = 0; range < kRanges; ++range) {
      authpb::Permission& permission = *role.add_permissions();
      permission.set_permtype(authpb::Permission::READWRITE);
      permission.set_key(KeyPrefix(user, range));
      permission.set_range_end(KeyPrefix(user, range) + "~");
    }
    CAIRN_CHECK(table_.SetRow(std::string(storage::kRolePrefix) + UserName(user), role.SerializeAsString()));
  }

  ClientError MayRead(std::string_view user, std::string_view key, std::string_view range_end) const {
    const storage::Need need{.kind = storage::Need::Kind::kRead, .key = key, .range_end = range_end};
    return storage::Authorize(table_, leases_, {.user = user, .credentials = 1}, need).error;
  }

 private:
  storage::AuthTable table_;
  NoLeases leases_;
};

// A FakeLoop with a real clock, which the hub needs to end its slices.
class TurnLoop final : public Loop {
 public:
  absl::Duration Now() const override {
    return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
  }
  std::unique_ptr<Timer> After(absl::Duration delay, absl::AnyInvocable<void()> fn) override {
    if (delay > absl::ZeroDuration()) return fake.After(delay, std::move(fn));
    // The hub cancels no slice here, so the timer needs no effect.
    fake.Post(std::move(fn));
    return std::make_unique<Timer>();
  }
  void Post(absl::AnyInvocable<void()> fn) override { fake.Post(std::move(fn)); }
  void Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) override {
    fake.Offload(std::move(work), std::move(done));
  }

  FakeLoop fake;
};

class DroppingSink final : public WatchSink {
 public:
  void Send(WatchMessage) override {}
  bool writable() const override { return true; }
  void OnOutOfService(const std::string&) override {}
};

void BM_AuthorizeWith100Ranges(benchmark::State& state) {
  const Users users;
  const std::string user = UserName(0);
  std::vector<std::string> keys(kRanges);
  for (int range = 0; range < kRanges; ++range) keys[range] = KeyPrefix(0, range * 37 % kRanges) + "key";
  size_t next = 0;
  while (state.KeepRunning()) {
    CAIRN_CHECK(users.MayRead(user, keys[next++ % kRanges], {}) == ClientError::kOk);
  }
}
BENCHMARK(BM_AuthorizeWith100Ranges);

// One iteration is a whole pass over 100,000 watches. The argument is the number of streams that hold them.
void BM_RecheckWatches(benchmark::State& state) {
  constexpr int kWatches = kUsers * kRanges;
  Users users;
  TurnLoop loop;
  FakeStore store(&loop.fake);
  DroppingSink sink;
  WatchHubOptions options;
  options.term = [] { return raft::Term(2); };
  options.may_read = [&users](const Caller& caller, std::string_view key, std::string_view range_end) {
    return users.MayRead(caller.user(), key, range_end);
  };
  WatchHub hub(loop, store, std::move(options));
  const auto streams = static_cast<int>(state.range(0));
  for (int stream = 0; stream < streams; ++stream) {
    const int user = stream % kUsers;
    const WatchStreamId id =
        hub.OpenStream(Caller(std::make_shared<const Login>(Login{.user = UserName(user)}), nullptr), &sink);
    for (int watch = 0; watch < kWatches / streams; ++watch) {
      etcdserverpb::WatchRequest request;
      request.mutable_create_request()->set_key(KeyPrefix(user, (stream / kUsers + watch) % kRanges) + "key");
      hub.Handle(id, request);
    }
  }
  loop.fake.RunUntilIdle();

  absl::Duration longest;
  int turns = 0;
  while (state.KeepRunning()) {
    users.WriteRole(0);
    absl::Duration began = loop.Now();
    hub.RecheckRights();
    do {
      longest = std::max(longest, loop.Now() - began);
      ++turns;
      began = loop.Now();
    } while (loop.fake.RunTurn());
  }
  CAIRN_CHECK(hub.stats().watchers == static_cast<size_t>(kWatches));
  state.counters["longest_turn_ms"] = absl::ToDoubleMilliseconds(longest);
  state.counters["turns"] = benchmark::Counter(turns, benchmark::Counter::kAvgIterations);
}
BENCHMARK(BM_RecheckWatches)->Arg(1000)->Arg(100'000)->Iterations(5)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace cairn::server
