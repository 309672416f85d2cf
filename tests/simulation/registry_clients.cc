#include "tests/simulation/registry_clients.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::sim {
namespace {

constexpr int kOwners = 5;
constexpr int kWatches = 3;
constexpr char kService[] = "web";
constexpr uint32_t kShortestTtl = 2;  // seconds
constexpr absl::Duration kWatchCare = absl::Milliseconds(150);

void Fill(const std::string& id, int64_t generation, cairn::v1::InstanceId* instance) {
  instance->set_service(kService);
  instance->set_id(id);
  instance->set_generation(generation);
}

InstanceState StateOf(const cairn::v1::Instance& shown) {
  return {shown.generation(), shown.create_revision(), shown.mod_revision(), shown.expired(),
          shown.draining(),   shown.set_state(),       shown.version()};
}

// As the log has it: the owner's words are kept apart from the registry's.
InstanceState StateOf(const internal::InstanceRecord& record, int64_t mod_revision) {
  cairn::v1::Instance spec;
  CAIRN_CHECK(spec.ParseFromString(record.spec())) << "what an owner said does not parse";
  return {record.generation(), record.create_revision(), mod_revision,  record.expired(),
          record.draining(),   record.set_state(),       spec.version()};
}

}  // namespace

// A client that watches the service, here or there, and goes on from where it was.
class RegistryClients::Watch final : public server::TableWatchSink {
 public:
  Watch(RegistryHistory& history, Dice& dice) : history_(history), dice_(dice) {}

  void Connect(Member& member, server::RegistryService& registry) {
    cairn::v1::WatchRequest request;
    request.set_service(kService);
    request.set_after_revision(revision_);
    ended_ = false;
    in_full_state_ = false;
    auto watch = registry.Watch(Caller::Anonymous(), std::move(request), "client", this);
    if (!watch.ok()) return;
    watch_ = *std::move(watch);
    member_ = &member;
  }
  // Where it stands is kept, or forgotten.
  void Disconnect(bool forget) {
    watch_.reset();
    member_ = nullptr;
    full_ = false;
    // Of half a full state a client keeps nothing.
    if (!forget && !in_full_state_) return;
    revision_ = 0;
    view_.clear();
    in_full_state_ = false;
  }
  void Tend() {
    if (ended_) return Disconnect(/*forget=*/false);
    if (watch_ != nullptr && std::exchange(full_, false)) watch_->Resume();
  }

  const Member* member() const { return member_; }
  bool connected() const { return watch_ != nullptr; }
  const InstanceList& view() const { return view_; }

  // --- TableWatchSink ---
  bool OnResponse(std::shared_ptr<const std::string> bytes) override {
    cairn::v1::WatchResponse response;
    CAIRN_CHECK(response.ParseFromString(*bytes)) << "a watch's response does not parse";
    if (response.full_state() && !std::exchange(in_full_state_, true)) {
      if (response.reset()) revision_ = 0;
      view_.clear();
    }
    for (const cairn::v1::InstanceChange& change : response.changes()) {
      if (change.removed()) {
        view_.erase(change.instance().id());
      } else {
        view_[change.instance().id()] = StateOf(change.instance());
      }
    }
    const int64_t revision = response.header().revision();
    if (!response.full_state() || response.full_state_end()) {
      in_full_state_ = false;
      if (revision < revision_) {
        history_.Violate(absl::StrCat("a watch of instances goes back from ", revision_, " to ", revision));
      }
      revision_ = revision;
      history_.Watched(revision, view_);
    }
    full_ = dice_.Chance(0.1);
    return !full_;
  }
  void OnEnd(absl::Status /*why*/) override { ended_ = true; }

 private:
  RegistryHistory& history_;
  Dice& dice_;
  std::unique_ptr<server::TableWatch> watch_;
  Member* member_ = nullptr;
  InstanceList view_;
  int64_t revision_ = 0;
  bool in_full_state_ = false;
  bool full_ = false;  // takes no more for now
  bool ended_ = false;
};

RegistryClients::RegistryClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                                 const RegistryHistory::Terms& terms, absl::Duration election_timeout)
    : ServiceClients(keys),
      scheduler_(scheduler),
      dice_(seed),
      pick_(pick),
      calls_(scheduler, std::move(pick), [this](const Member& member) { return Of(member); }),
      election_timeout_(election_timeout),
      remove_after_s_(static_cast<uint32_t>(terms.remove_after_s)),
      history_(terms) {
  for (int i = 0; i < kOwners; ++i) {
    owners_.push_back(std::make_unique<Owner>(Owner{absl::StrCat("i", i), 0, 0, absl::ZeroDuration()}));
  }
  for (int i = 0; i < kWatches; ++i) watches_.push_back(std::make_unique<Watch>(history_, dice_));
}

RegistryClients::~RegistryClients() {
  watches_.clear();
  served_.clear();
}

void RegistryClients::Start() {
  for (auto& owner : owners_) Next(*owner);
  Read();
  TendWatches();
}

// --- Members ---

void RegistryClients::OnStart(Member& member) {
  served_[member.id()] = std::make_unique<server::RegistryService>(
      member.node(), member.node().queries(), server::RegistryOptions{election_timeout_});
  waits_.try_emplace(member.id(), member.node());
}

void RegistryClients::OnApplied(const storage::RevisionEvents& revision) {
  InstanceChanges changes;
  for (const storage::Event& event : revision.events) {
    storage::InstanceName name;
    if (!TableListener::IsSystem(event) || !storage::ParseInstanceKey(event.key, &name)) continue;
    InstanceChange& change = changes.emplace_back(InstanceChange{std::string(name.id), std::nullopt});
    if (event.is_delete) continue;
    change.state =
        StateOf(TableListener::RecordOf<internal::InstanceRecord>(event), revision.revision.value());
  }
  history_.OnApplied(revision.revision.value(), changes, scheduler_.now());
}

void RegistryClients::OnStop(Member& member) {
  for (auto& watch : watches_) {
    if (watch->member() == &member) watch->Disconnect(/*forget=*/false);
  }
  waits_.erase(member.id());
  served_.erase(member.id());
}

server::RegistryService* RegistryClients::Of(const Member& member) const {
  const auto served = served_.find(member.id());
  return served == served_.end() ? nullptr : served->second.get();
}

// --- Instances ---

void RegistryClients::Next(Owner& owner) {
  scheduler_.After(dice_.Between(absl::Milliseconds(50), absl::Milliseconds(900)),
                   [this, &owner] { Step(owner); });
}

void RegistryClients::Step(Owner& owner) {
  if (finished_) return;
  Next(owner);
  if (scheduler_.now() < owner.silent_until) return;
  const bool is_back = std::exchange(owner.silent_until, absl::ZeroDuration()) != absl::ZeroDuration();
  if (is_back && owner.generation != 0 && dice_.Chance(0.6)) {
    // And falls silent again: its time has to count from its return.
    owner.silent_until = scheduler_.now() + dice_.Between(absl::Seconds(1), absl::Seconds(4));
    return Heartbeat(owner, owner.generation);
  }
  const uint64_t die = dice_.Below(100);
  if (die < 3) {
    owner.silent_until = scheduler_.now() + dice_.Spread(absl::Seconds(1), absl::Seconds(9));
  } else if (die < 10 && owner.former_generation != 0) {
    Heartbeat(owner, owner.former_generation);
  } else if (owner.generation == 0 || die < 14) {
    Register(owner);
  } else if (die < 18) {
    Deregister(owner);
  } else if (die < 24) {
    Drain(owner);
  } else if (die < 28) {
    SetStatus(owner);
  } else if (die < 33) {
    Edit(owner);
  } else {
    Heartbeat(owner, owner.generation);
  }
}

void RegistryClients::Register(Owner& owner) {
  const std::string version = absl::StrCat("v", ++registrations_);
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance& instance = *request.add_instances();
  instance.set_service(kService);
  instance.set_id(owner.id);
  instance.set_address("10.0.0.1");
  instance.set_version(version);
  instance.set_ttl_s(kShortestTtl + static_cast<uint32_t>(dice_.Below(3)));
  instance.set_remove_after_s(remove_after_s_);
  history_.AsksToRegister(owner.id, version);
  const absl::Duration began = scheduler_.now();
  const int64_t floor = history_.known();
  auto done = calls_.Once<cairn::v1::RegisterResponse>(
      [this, &owner, version, began, floor](const absl::StatusOr<cairn::v1::RegisterResponse>& response) {
        history_.MayLive(owner.id, scheduler_.now());
        if (!response.ok() || response->results(0).code() != 0) return;
        const cairn::v1::RegisterResult& result = response->results(0);
        if (owner.generation != 0) owner.former_generation = owner.generation;
        owner.generation = result.generation();
        history_.Registered(owner.id, version, result.generation(), floor, result.ttl_s(), began);
      });
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Register(Caller::Anonymous(), request, done);
  });
}

void RegistryClients::Heartbeat(Owner& owner, int64_t generation) {
  cairn::v1::HeartbeatRequest request;
  cairn::v1::Heartbeat& heartbeat = *request.add_heartbeats();
  Fill(owner.id, generation, heartbeat.mutable_instance());
  if (dice_.Chance(0.1)) {
    heartbeat.set_state(dice_.Chance(0.5) ? cairn::v1::INSTANCE_STATE_WARNING
                                          : cairn::v1::INSTANCE_STATE_PASSING);
  }
  const absl::Duration began = scheduler_.now();
  const bool was_over = history_.IsOver(owner.id, generation);
  auto done = calls_.Once<cairn::v1::HeartbeatResponse>(
      [this, &owner, generation, began,
       was_over](const absl::StatusOr<cairn::v1::HeartbeatResponse>& response) {
        history_.MayLive(owner.id, scheduler_.now());
        if (!response.ok()) return;
        if (response->not_found_size() == 0) {
          return history_.HeartbeatAcknowledged(owner.id, generation, was_over, began);
        }
        if (owner.generation != generation) return;
        owner.former_generation = std::exchange(owner.generation, 0);
      });
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Heartbeat(Caller::Anonymous(), request, done);
  });
}

void RegistryClients::Deregister(Owner& owner) {
  cairn::v1::DeregisterRequest request;
  Fill(owner.id, owner.generation, request.add_instances());
  history_.AsksToRemove(owner.id, owner.generation);
  owner.former_generation = std::exchange(owner.generation, 0);
  auto done =
      calls_.Once<cairn::v1::DeregisterResponse>([](const absl::StatusOr<cairn::v1::DeregisterResponse>&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Deregister(Caller::Anonymous(), request, done);
  });
}

void RegistryClients::Drain(Owner& owner) {
  cairn::v1::DrainRequest request;
  Fill(owner.id, dice_.Chance(0.5) ? owner.generation : 0, request.mutable_instance());
  request.set_cancel(dice_.Chance(0.5));
  auto done = calls_.Once<cairn::v1::DrainResponse>([](const absl::StatusOr<cairn::v1::DrainResponse>&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Drain(Caller::Anonymous(), request, done);
  });
}

void RegistryClients::SetStatus(Owner& owner) {
  cairn::v1::SetStatusRequest request;
  Fill(owner.id, dice_.Chance(0.5) ? owner.generation : 0, request.mutable_instance());
  request.set_state(dice_.Chance(0.5) ? cairn::v1::INSTANCE_STATE_UNSPECIFIED
                                      : cairn::v1::INSTANCE_STATE_CRITICAL);
  auto done =
      calls_.Once<cairn::v1::SetStatusResponse>([](const absl::StatusOr<cairn::v1::SetStatusResponse>&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.SetStatus(Caller::Anonymous(), request, done);
  });
}

// An edit that races with a registration must not bring back the earlier version.
void RegistryClients::Edit(Owner& owner) {
  cairn::v1::EditRequest request;
  Fill(owner.id, 0, request.mutable_instance());
  request.set_weight(static_cast<uint32_t>(dice_.Below(10)));
  auto done = calls_.Once<cairn::v1::EditResponse>([](const absl::StatusOr<cairn::v1::EditResponse>&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Edit(Caller::Anonymous(), request, done);
  });
}

// --- Those who look ---

void RegistryClients::Read() {
  scheduler_.After(dice_.Between(absl::Milliseconds(20), absl::Milliseconds(300)), [this] { Read(); });
  cairn::v1::DiscoverRequest request;
  request.set_service(kService);
  request.mutable_read()->set_stale(dice_.Chance(0.3));
  const int64_t floor = request.read().stale() ? 0 : history_.known();
  auto done = calls_.Once<cairn::v1::DiscoverResponse>(
      [this, floor](const absl::StatusOr<cairn::v1::DiscoverResponse>& response) {
        if (!response.ok()) return;
        InstanceList list;
        for (const cairn::v1::Instance& instance : response->instances())
          list[instance.id()] = StateOf(instance);
        history_.Listed(response->header().revision(), floor, std::move(list));
      });
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Discover(Caller::Anonymous(), request, done);
  });
}

void RegistryClients::TendWatches() {
  scheduler_.After(kWatchCare, [this] { TendWatches(); });
  for (auto& watch : watches_) {
    watch->Tend();
    if (watch->connected()) {
      if (dice_.Chance(0.03)) watch->Disconnect(/*forget=*/dice_.Chance(0.3));
      continue;
    }
    Member* member = pick_();
    if (member == nullptr || member->paused() || Of(*member) == nullptr) continue;
    watch->Connect(*member, *Of(*member));
  }
}

std::string RegistryClients::CheckEnd(const std::vector<Member*>& /*members*/, absl::Duration healed) {
  std::string broken = history_.Check();
  if (broken.empty()) broken = history_.CheckEnd(healed, scheduler_.now());
  return broken.empty() ? BehindAtTheEnd() : broken;
}

std::string RegistryClients::BehindAtTheEnd() const {
  if (history_.incomplete()) return "";
  for (const auto& watch : watches_) {
    if (watch->connected() && watch->view() != history_.newest()) {
      return absl::StrCat("a watch of instances shows ", watch->view().size(), " of ",
                          history_.newest().size(), ", or an older state of one");
    }
  }
  return "";
}

}  // namespace cairn::sim
