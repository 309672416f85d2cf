// Random commands of both doors on one store, against what Consul promises written as naively as can be: the
// whole state is copied for each transaction, and thrown away when it fails.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "storage/tables/consul/consul_records.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/consul/consul_commands.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;
using cairn::internal::ConsulEntry;
using cairn::internal::ConsulResult;

struct ModelKey {
  std::string value;
  uint64_t flags = 0;
  uint64_t locked = 0;  // so often
  std::string holder;
  int64_t create = 0;
  int64_t modify = 0;

  bool SameAs(const ModelKey& other) const {
    return value == other.value && flags == other.flags && locked == other.locked && holder == other.holder;
  }
};

struct Model {
  std::map<std::string, ModelKey> keys;
  std::map<std::string, SessionSpec> sessions;
  std::map<std::string, uint64_t> delays;  // key → the end that caused it
  std::set<uint64_t> ends;                 // whose delay lasts
  uint64_t next_end = 1;

  // One operation at `revision`; false: it fails.
  bool Apply(const ConsulOp& op, int64_t revision) {
    const auto found = keys.find(op.key());
    const bool there = found != keys.end();
    const uint64_t index = there ? static_cast<uint64_t>(found->second.modify) : 0;
    const std::string holder = there ? found->second.holder : "";
    switch (op.verb()) {
      case internal::CONSUL_VERB_SET:
        Write(op, revision, holder);
        return true;
      case internal::CONSUL_VERB_CAS:
        if (index != op.index()) return false;
        Write(op, revision, holder);
        return true;
      case internal::CONSUL_VERB_LOCK:
        if (!sessions.contains(op.session())) return false;
        if (holder != op.session() && (!holder.empty() || delays.contains(op.key()))) return false;
        Write(op, revision, op.session());
        return true;
      case internal::CONSUL_VERB_UNLOCK:
        if (!there || holder.empty() || holder != op.session()) return false;
        Write(op, revision, "");
        return true;
      case internal::CONSUL_VERB_DELETE:
        keys.erase(op.key());
        return true;
      case internal::CONSUL_VERB_DELETE_CAS:
        if (there && index != op.index()) return false;
        keys.erase(op.key());
        return true;
      case internal::CONSUL_VERB_DELETE_TREE:
        std::erase_if(keys, [&](const auto& key) { return key.first.starts_with(op.key()); });
        return true;
      case internal::CONSUL_VERB_CHECK_INDEX:
        return there && index == op.index();
      case internal::CONSUL_VERB_CHECK_SESSION:
        return there && holder == op.session();
      case internal::CONSUL_VERB_CHECK_NOT_EXISTS:
        return !there;
      default:
        return there;  // GET
    }
  }

  void Write(const ConsulOp& op, int64_t revision, const std::string& holder) {
    ModelKey after = keys[op.key()];
    if (!holder.empty() && after.holder != holder) ++after.locked;
    after.value = op.value();
    after.flags = op.flags();
    after.holder = holder;
    ModelKey& key = keys[op.key()];
    if (key.create != 0 && key.SameAs(after)) return;
    if (after.create == 0) after.create = revision;
    after.modify = revision;
    key = after;
  }

  void End(const std::string& id, int64_t revision) {
    const SessionSpec spec = sessions.at(id);
    sessions.erase(id);
    bool held = false;
    for (auto key = keys.begin(); key != keys.end();) {
      const auto at = key++;
      if (at->second.holder != id) continue;
      held = true;
      if (spec.lock_delay_s > 0) delays[at->first] = next_end;
      at->second.holder.clear();
      at->second.modify = revision;
      if (spec.delete_keys) keys.erase(at);
    }
    if (held && spec.lock_delay_s > 0) ends.insert(next_end++);
  }

  // Records in the system space.
  size_t records() const {
    size_t count = 2 * sessions.size() + delays.size();
    for (const auto& [name, key] : keys) {
      count += (key.flags != 0 || key.locked != 0 ? 1 : 0) + (key.holder.empty() ? 0 : 1);
    }
    return count;
  }
  size_t leases() const {
    size_t count = ends.size();
    for (const auto& [id, spec] : sessions) count += spec.ttl_s > 0 ? 1 : 0;
    return count;
  }
};

class ConsulModelTest : public testing::TestWithParam<uint64_t> {
 protected:
  uint64_t Below(uint64_t bound) {
    random_ ^= random_ << 13;
    random_ ^= random_ >> 7;
    random_ ^= random_ << 17;
    return random_ % bound;
  }
  std::string AnyKey() { return std::vector<std::string>{"a", "a/1", "a/2", "b"}[Below(4)]; }
  std::string AnySession() { return "s" + std::to_string(Below(4)); }

  ConsulOp RandomOp() {
    ConsulOp op = Op(static_cast<ConsulVerb>(1 + Below(13)), AnyKey(), std::to_string(Below(3)));
    if (op.verb() == internal::CONSUL_VERB_GET_OR_EMPTY || op.verb() == internal::CONSUL_VERB_GET_TREE) {
      op.set_verb(internal::CONSUL_VERB_LOCK);
    }
    op.set_flags(Below(2));
    op.set_session(AnySession());
    const auto known = model_.keys.find(op.key());
    op.set_index(known != model_.keys.end() && Below(4) != 0 ? static_cast<uint64_t>(known->second.modify)
                                                             : Below(2));
    return op;
  }

  // Proposes it; the revision the model expects follows from whether anything changed.
  Result Propose(Command command) { return h_.Propose({std::move(command)}).results.at(0).result; }

  void RunTxn() {
    std::vector<ConsulOp> ops;
    for (uint64_t left = 1 + Below(4); left > 0; --left) ops.push_back(RandomOp());
    Model after = model_;
    std::set<uint32_t> failed;
    for (size_t i = 0; i < ops.size(); ++i) {
      if (!after.Apply(ops[i], Next())) failed.insert(static_cast<uint32_t>(i));
    }
    const Result answer = Propose(Replicated(TxnOf(ops)));
    ConsulResult result;
    ASSERT_TRUE(result.ParseFromString(answer.body));
    std::set<uint32_t> said;
    for (const auto& error : result.errors()) said.insert(error.op());
    ASSERT_EQ(said, failed) << TxnOf(ops).ShortDebugString();
    if (failed.empty()) model_ = std::move(after);
  }

  void RunEtcd() {
    if (Below(3) != 0) {
      const std::string key = AnyKey();
      ModelKey& known = model_.keys[key];
      known.modify = Next();
      if (known.create == 0) known.create = Next();
      known.value = std::to_string(Below(3));
      Propose(PutCommand(key, known.value));
      return;
    }
    const bool tree = Below(2) == 0;
    const std::string key = tree ? "a" : AnyKey();
    std::erase_if(model_.keys,
                  [&](const auto& k) { return tree ? k.first.starts_with("a") : k.first == key; });
    Propose(DeleteCommand(key, tree ? "b" : ""));
  }

  void RunSession() {
    const std::string id = AnySession();
    const auto known = model_.sessions.find(id);
    if (known == model_.sessions.end()) {
      const SessionSpec spec{.ttl_s = static_cast<uint32_t>(Below(2) * 10),
                             .lock_delay_s = static_cast<uint32_t>(Below(2) * 5),
                             .delete_keys = Below(2) == 0};
      model_.sessions[id] = spec;
      Propose(Replicated(CreateSessionCommand(id, spec)));
      return;
    }
    const bool by_lease = known->second.ttl_s > 0 && Below(2) == 0;
    const int64_t lease = by_lease ? LeaseOf(ConsulSessionKey(id)) : 0;
    model_.End(id, Next());
    Propose(by_lease ? ExpireCommand(lease) : Replicated(EndSessionCommand(id)));
  }

  void EndDelay() {
    if (model_.delays.empty()) return;
    const auto [key, end] = *model_.delays.begin();
    const int64_t lease = LeaseOf(ConsulDelayKey(key));
    std::erase_if(model_.delays, [end = end](const auto& delay) { return delay.second == end; });
    model_.ends.erase(end);
    Propose(ExpireCommand(lease));
  }

  int64_t Next() { return h_.store().revision().value() + 1; }
  int64_t LeaseOf(const std::string& record) {
    const auto value = h_.store().FindSystem(record).value();
    EXPECT_TRUE(value.has_value()) << record;
    return value.has_value() ? value->lease : 0;
  }

  void Compare() {
    ConsulResult all;
    const int64_t before = h_.store().revision().value();
    ASSERT_TRUE(
        all.ParseFromString(Propose(Replicated(TxnOf({Op(internal::CONSUL_VERB_GET_TREE, "")}))).body));
    ASSERT_EQ(h_.store().revision().value(), before) << "a read changed something";
    ASSERT_EQ(static_cast<size_t>(all.entries_size()), model_.keys.size());
    auto expected = model_.keys.begin();
    for (const ConsulEntry& entry : all.entries()) {
      const auto& [name, key] = *expected++;
      ASSERT_EQ(entry.key(), name);
      ASSERT_EQ(entry.value(), key.value) << name;
      ASSERT_EQ(entry.flags(), key.flags) << name;
      ASSERT_EQ(entry.lock_index(), key.locked) << name;
      ASSERT_EQ(entry.session(), key.holder) << name;
      ASSERT_EQ(entry.create_index(), key.create) << name;
      ASSERT_EQ(entry.modify_index(), key.modify) << name;
    }
    ASSERT_EQ(h_.store().system_key_count(), model_.records());
    ASSERT_EQ(h_.store().AllLeases().size(), model_.leases());
  }

  StoreHarness h_;
  Model model_;
  uint64_t random_ = GetParam();
};

TEST_P(ConsulModelTest, BothDoorsAgreeWithTheModelAfterEveryCommand) {
  for (int i = 0; i < 1500; ++i) {
    switch (Below(8)) {
      case 0:
      case 1:
        RunEtcd();
        break;
      case 2:
        RunSession();
        break;
      case 3:
        EndDelay();
        break;
      default:
        RunTxn();
    }
    if (HasFatalFailure()) return;
    Compare();
    if (HasFatalFailure()) return;
  }
  const uint64_t hash = h_.store().state_hash();
  h_.CrashAndReplay(GetParam());
  EXPECT_EQ(h_.store().state_hash(), hash);
  Compare();
}

INSTANTIATE_TEST_SUITE_P(Seeds, ConsulModelTest, testing::Values(1, 20, 300, 4000, 50000));

}  // namespace
}  // namespace cairn::storage
