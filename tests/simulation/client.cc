#include "tests/simulation/client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::sim {

Client::Client(int number, Scheduler& scheduler, uint64_t seed, History& history, MemberPicker pick,
               const Workload& workload)
    : number_(number),
      scheduler_(scheduler),
      dice_(seed),
      history_(history),
      pick_(std::move(pick)),
      workload_(workload) {
  next_lease_ = number * 1'000'000 + 1;
}

void Client::Next() {
  if (finished_) return;
  scheduler_.After(dice_.Between(absl::ZeroDuration(), 2 * workload_.pause), [this] { Step(); });
}

void Client::Step() {
  if (finished_) return;
  Member* member = pick_();
  if (member == nullptr) return Next();
  ++operations_;
  if (workload_.timed_renewals && leases_.size() < workload_.leases && dice_.Chance(0.25)) {
    return GrantLease(*member, /*kept=*/true);
  }
  const uint64_t die = dice_.Below(100);
  if (die < 30) return Put(*member);
  if (die < 37) return Delete(*member);
  if (die < 45) return CompareAndPut(*member);
  if (die < 50) return ChangeMany(*member);
  if (die < 53) return NestedTxn(*member);
  if (die < 79) return Range(*member);
  if (die < 82) return ReadMany(*member);
  if (die < 83) return HashKv(*member);
  if (die < 85 && workload_.compact) return Compact(*member);
  if (die < 89 && leases_.size() < workload_.leases) return GrantLease(*member, /*kept=*/dice_.Chance(0.8));
  if (die < 90 && dice_.Chance(0.1)) return GrantManyLeases(*member);
  if (die < 97 && !leases_.empty()) return KeepAlive(*member);
  if (die < 98 && !leases_.empty()) return AskTimeToLive(*member);
  if (die < 99 && !leases_.empty()) {
    // Compilers evaluate arguments in different orders, so a call must not draw twice.
    const bool attach = dice_.Chance(0.5);
    PutLeaseKey(leases_.front(), static_cast<int>(dice_.Below(kKeysOfLease)), attach);
    return Put(*member);
  }
  if (!leases_.empty()) return RevokeLease(*member);
  return Put(*member);
}

Outcome Client::OutcomeOf(const storage::Result* result) {
  if (result == nullptr) return Outcome::kUnknown;
  if (result->error == ClientError::kOk) return Outcome::kOk;
  return InfoOf(result->error).retry == Retry::kUnknown ? Outcome::kUnknown : Outcome::kRefused;
}

int64_t Client::RecentRevision() {
  return std::max<int64_t>(1, history_.seen() - static_cast<int64_t>(dice_.Below(40)));
}

// --- Calls ---

std::shared_ptr<Client::Call> Client::Begin(Member& member) {
  std::erase_if(calls_, [](const auto& call) { return call->answered; });
  return calls_.emplace_back(
      std::make_shared<Call>(Call{.member = &member, .life = member.lives(), .began = scheduler_.now()}));
}

void Client::End(bool acknowledged) {
  if (acknowledged) ++acknowledged_;
  Next();
}

std::string Client::Unanswered(absl::Duration before) const {
  for (const auto& call : calls_) {
    const bool same_life = call->member->running() && call->member->lives() == call->life;
    if (call->answered || call->began >= before || !same_life) continue;
    return absl::StrCat("member ", call->member->id().value(), " has not answered a call begun at ",
                        absl::FormatDuration(call->began));
  }
  return "";
}

void Client::Ask(Member& member, absl::AnyInvocable<void(Member&, server::Kernel::Done)> ask,
                 std::function<void(const storage::Result*)> answered) {
  std::shared_ptr<Call> call = Begin(member);
  auto finish = [this, call, answered = std::move(answered)](const storage::Result* result) {
    if (std::exchange(call->over, true)) return;
    const bool ok = result != nullptr && result->error == ClientError::kOk;
    if (ok) history_.Saw(result->revision.value());
    answered(result);
    End(ok);
  };
  scheduler_.After(kPatience, [finish] { finish(nullptr); });
  member.loop().Schedule(absl::Microseconds(50), [&member, call, ask = std::move(ask), finish]() mutable {
    ask(member, [call, finish](storage::Result&& result) {
      call->answered = true;
      finish(call->member->suspect() ? nullptr : &result);
    });
  });
}

void Client::Propose(Member& member, internal::Command command,
                     std::function<void(const storage::Result*)> answered) {
  Ask(
      member,
      [this, command = std::move(command)](Member& member, server::Kernel::Done done) mutable {
        member.node().Propose(
            caller_, std::move(command),
            [this, &member, done = std::move(done)](storage::Result&& result) mutable {
              if (result.error == ClientError::kOk && result.revision > member.store().revision()) {
                history_.Violate("member " + std::to_string(member.id().value()) + " answers with revision " +
                                 std::to_string(result.revision.value()) + " before reads there see it");
              }
              done(std::move(result));
            });
      },
      std::move(answered));
}

// --- Changes ---

void Client::Put(Member& member) {
  Write write;
  write.key = Key();
  write.value = Value();
  write.floor = history_.seen();
  internal::Command command;
  command.mutable_put()->set_key(write.key);
  command.mutable_put()->set_value(write.value);
  Propose(member, std::move(command), [this, write](const storage::Result* result) mutable {
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) {
      write.revision = result->revision.value();
      known_mod_revision_[write.key] = write.revision;
    }
    history_.Add(std::move(write));
  });
}

void Client::PutLarge(Member& member, size_t bytes) {
  Write write;
  write.key = Key();
  write.value = Value();
  write.value.append(bytes, '.');
  write.floor = history_.seen();
  internal::Command command;
  command.mutable_put()->set_key(write.key);
  command.mutable_put()->set_value(write.value);
  auto shared = std::make_shared<Write>(std::move(write));
  auto over = std::make_shared<bool>(false);
  auto finish = [this, over, shared](const storage::Result* result) {
    if (std::exchange(*over, true)) return;
    shared->outcome = OutcomeOf(result);
    if (shared->outcome == Outcome::kOk) shared->revision = result->revision.value();
    history_.Add(std::move(*shared));
  };
  scheduler_.After(kPatience, [finish] { finish(nullptr); });
  member.loop().Schedule(absl::Microseconds(50),
                         [this, &member, command = std::move(command), finish]() mutable {
                           member.node().Propose(caller_, std::move(command),
                                                 [finish](storage::Result&& result) { finish(&result); });
                         });
}

void Client::Delete(Member& member) {
  Write write;
  write.kind = Write::Kind::kDelete;
  write.key = Key();
  write.floor = history_.seen();
  internal::Command command;
  command.mutable_delete_range()->set_key(write.key);
  Propose(member, std::move(command), [this, write](const storage::Result* result) mutable {
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) {
      etcdserverpb::DeleteRangeResponse response;
      CAIRN_CHECK(response.ParseFromString(result->body)) << "a delete's answer does not parse";
      write.revision = result->revision.value();
      write.deleted = response.deleted();
      known_mod_revision_[write.key] = 0;
    }
    history_.Add(std::move(write));
  });
}

void Client::CompareAndPut(Member& member) {
  Write write;
  write.kind = Write::Kind::kCompareAndPut;
  write.key = Key();
  write.value = Value();
  write.expected_mod_revision = known_mod_revision_[write.key];
  write.floor = history_.seen();
  internal::Command command;
  etcdserverpb::Compare* compare = command.mutable_txn()->add_compare();
  compare->set_key(write.key);
  compare->set_target(etcdserverpb::Compare::MOD);
  compare->set_result(etcdserverpb::Compare::EQUAL);
  compare->set_mod_revision(write.expected_mod_revision);
  etcdserverpb::PutRequest* put = command.mutable_txn()->add_success()->mutable_request_put();
  put->set_key(write.key);
  put->set_value(write.value);
  command.mutable_txn()->add_failure()->mutable_request_range()->set_key(write.key);
  Propose(member, std::move(command), [this, write](const storage::Result* result) mutable {
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) {
      etcdserverpb::TxnResponse response;
      CAIRN_CHECK(response.ParseFromString(result->body)) << "a transaction's answer does not parse";
      write.revision = result->revision.value();
      write.succeeded = response.succeeded();
      if (write.succeeded) {
        known_mod_revision_[write.key] = write.revision;
      } else {
        const auto& kvs = response.responses(0).response_range().kvs();
        known_mod_revision_[write.key] = kvs.empty() ? 0 : kvs[0].mod_revision();
      }
    }
    history_.Add(std::move(write));
  });
}

void Client::ChangeMany(Member& member) {
  Write write;
  write.kind = Write::Kind::kMany;
  write.floor = history_.seen();
  internal::Command command;
  // Neighbouring keys from a random one on: all differ.
  const uint64_t keys = static_cast<uint64_t>(workload_.keys);
  const uint64_t first = dice_.Below(keys);
  const uint64_t count = 2 + dice_.Below(std::min<uint64_t>(4, keys - 1));
  for (uint64_t i = 0; i < count; ++i) {
    const std::string key = "k" + std::to_string((first + i) % keys);
    etcdserverpb::RequestOp* op = command.mutable_txn()->add_success();
    if (i == 0 || dice_.Chance(0.7)) {
      write.puts.emplace_back(key, Value());
      op->mutable_request_put()->set_key(key);
      op->mutable_request_put()->set_value(write.puts.back().second);
    } else {
      write.deletes.push_back(key);
      op->mutable_request_delete_range()->set_key(key);
    }
  }
  Propose(member, std::move(command), [this, write](const storage::Result* result) mutable {
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) write.revision = result->revision.value();
    history_.Add(std::move(write));
  });
}

// A read of the past, at times of what is compacted, in a transaction that also writes, one level down: it
// must do the same on every member.
void Client::NestedTxn(Member& member) {
  Write write;
  write.kind = Write::Kind::kMany;
  write.floor = history_.seen();
  const std::string key = Key();
  write.puts.emplace_back(key, Value());
  internal::Command command;
  etcdserverpb::TxnRequest* inner = command.mutable_txn()->add_success()->mutable_request_txn();
  etcdserverpb::RangeRequest* range = inner->add_success()->mutable_request_range();
  range->set_key("k");
  range->set_range_end("l");
  range->set_revision(RecentRevision());
  etcdserverpb::PutRequest* put = inner->add_success()->mutable_request_put();
  put->set_key(key);
  put->set_value(write.puts.back().second);
  Propose(member, std::move(command), [this, write, range = *range](const storage::Result* result) mutable {
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) {
      write.revision = result->revision.value();
      etcdserverpb::TxnResponse response;
      CAIRN_CHECK(response.ParseFromString(result->body)) << "a transaction's answer does not parse";
      Read read;
      read.linearizable = false;
      read.floor = write.floor;
      read.revision = write.revision;
      KeepRead(range, response.responses(0).response_txn().responses(0).response_range(), range.revision(),
               read);
    }
    history_.Add(std::move(write));
  });
}

void Client::Compact(Member& member) {
  internal::Command command;
  const int64_t revision = std::max<int64_t>(1, history_.seen() - static_cast<int64_t>(dice_.Below(30)));
  command.mutable_compact()->set_revision(revision);
  command.mutable_compact()->set_physical(dice_.Chance(0.2));
  Propose(member, std::move(command), [this, revision](const storage::Result* result) {
    if (OutcomeOf(result) == Outcome::kOk) history_.Compacted(revision);
  });
}

// --- Reads ---

void Client::KeepRead(const etcdserverpb::RangeRequest& request, const etcdserverpb::RangeResponse& response,
                      int64_t revision, Read read) {
  read.key = request.key();
  read.range_end = request.range_end();
  read.at_revision = request.revision();
  if (read.at_revision == 0) read.revision = revision;
  read.limit = request.limit();
  read.count_only = request.count_only();
  read.count = response.count();
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    read.result[kv.key()] = {kv.value(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()};
    if (read.at_revision == 0) known_mod_revision_[kv.key()] = kv.mod_revision();
  }
  history_.Add(std::move(read));
}

void Client::Range(Member& member) {
  Read read;
  etcdserverpb::RangeRequest request;
  request.set_key(Key());
  if (dice_.Chance(0.3)) {
    request.set_key("k");
    request.set_range_end("l");
    if (dice_.Chance(0.3)) request.set_limit(1 + static_cast<int64_t>(dice_.Below(5)));
    request.set_count_only(dice_.Chance(0.1));
  }
  read.linearizable = dice_.Chance(0.7);
  request.set_serializable(!read.linearizable);
  read.floor = history_.seen();
  read.compact_floor = history_.compacted();
  if (dice_.Chance(0.15)) request.set_revision(RecentRevision());
  Ask(
      member,
      [this, request](Member& member, server::Kernel::Done done) mutable {
        member.node().Range(caller_, std::move(request), std::move(done));
      },
      [this, request, read](const storage::Result* result) mutable {
        if (OutcomeOf(result) != Outcome::kOk) return;
        etcdserverpb::RangeResponse response;
        CAIRN_CHECK(response.ParseFromString(result->body)) << "a range's answer does not parse";
        read.revision = result->revision.value();
        KeepRead(request, response, read.revision, std::move(read));
      });
}

// Two ranges of one moment.
void Client::ReadMany(Member& member) {
  etcdserverpb::TxnRequest request;
  for (int i = 0; i < 2; ++i) request.add_success()->mutable_request_range()->set_key(Key());
  const int64_t floor = history_.seen();
  Ask(
      member,
      [this, request](Member& member, server::Kernel::Done done) mutable {
        member.node().ReadTxn(caller_, std::move(request), std::move(done));
      },
      [this, request, floor](const storage::Result* result) {
        if (OutcomeOf(result) != Outcome::kOk) return;
        etcdserverpb::TxnResponse response;
        CAIRN_CHECK(response.ParseFromString(result->body)) << "a transaction's answer does not parse";
        for (int i = 0; i < response.responses_size(); ++i) {
          Read read;
          read.floor = floor;
          KeepRead(request.success(i).request_range(), response.responses(i).response_range(),
                   result->revision.value(), std::move(read));
        }
      });
}

void Client::HashKv(Member& member) {
  const int64_t revision = RecentRevision();
  Ask(
      member,
      [revision](Member& member, server::Kernel::Done done) {
        member.node().HashKv(member.login, storage::Revision(revision), std::move(done));
      },
      [this, revision](const storage::Result* result) {
        if (OutcomeOf(result) != Outcome::kOk) return;
        etcdserverpb::HashKVResponse response;
        CAIRN_CHECK(response.ParseFromString(result->body)) << "a hash's answer does not parse";
        history_.Hash(revision, response.compact_revision(), response.hash());
      });
}

}  // namespace cairn::sim
