// Hears of all that a member applies to the server's own tables, for the histories of what is kept there.
//
// Thread safety: none; the simulator's thread. Destroyed before its member's process ends.
#ifndef CAIRN_TESTS_SIMULATION_TABLE_LISTENER_H_
#define CAIRN_TESTS_SIMULATION_TABLE_LISTENER_H_

#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "proto/etcd/kv.pb.h"
#include "server/core/kernel/system_listener.h"
#include "tests/simulation/history.h"
#include "tests/simulation/member.h"

namespace cairn::sim {

class TableListener final : public server::SystemListener {
 public:
  // A revision that the member has applied, with the events of all spaces.
  using OnRevision = std::function<void(const storage::RevisionEvents& revision)>;
  // The member has another state: what led to it is not told.
  using OnState = std::function<void(int64_t revision)>;

  // `keys`: what the clients of keys see of the same revisions.
  TableListener(Member& member, History& keys, OnRevision on_revision, OnState on_state)
      : node_(member.node()),
        keys_(keys),
        on_revision_(std::move(on_revision)),
        on_state_(std::move(on_state)) {
    node_.AddSystemListener(Caller::Anonymous(), this);
  }
  ~TableListener() override { node_.RemoveSystemListener(this); }

  void OnApplied(std::span<const storage::RevisionEvents> events) override {
    for (const storage::RevisionEvents& applied : events) {
      storage::RevisionEvents revision{applied.revision, applied.events};
      for (const storage::Space space : {storage::Space::kEtcd, storage::Space::kSystem}) {
        if (applied.HasTail(space))
          applied.tail->Visit(space, [&](const storage::Event& event) { revision.events.push_back(event); })
              .IgnoreError();
      }
      const bool hidden = std::all_of(revision.events.begin(), revision.events.end(), IsSystem);
      if (hidden) keys_.OnHidden(revision.revision.value());
      on_revision_(revision);
    }
  }
  void OnStateLeaving() override {}
  void OnStateReplaced() override { on_state_(node_.store().revision().value()); }
  void SetOutOfService(std::string_view) override {}

  static bool IsSystem(const storage::Event& event) { return event.space == storage::Space::kSystem; }
  // Of an event that is no deletion.
  template <typename Record>
  static Record RecordOf(const storage::Event& event) {
    mvccpb::Event parsed;
    Record record;
    CAIRN_CHECK(parsed.ParseFromString(*event.wire) && record.ParseFromString(parsed.kv().value()))
        << "an applied record does not parse";
    return record;
  }

 private:
  server::Node& node_;
  History& keys_;
  const OnRevision on_revision_;
  const OnState on_state_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_TABLE_LISTENER_H_
