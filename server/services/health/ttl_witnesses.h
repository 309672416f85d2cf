// Decides on the leader whether an instance whose TTL has run out is dead, or may be cut off with its
// service.
//
//   it is due ──▶ a witness, or its address is taken ──▶ it leaves
//       │                      ▲
//       └──▶ it waits ─────────┴──▶ all siblings are due too ──▶ all expire, and the store holds them
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_TTL_WITNESSES_H_
#define CAIRN_SERVER_SERVICES_HEALTH_TTL_WITNESSES_H_

#include <functional>
#include <map>
#include <memory>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_set.h"
#include "common/lifetime.h"
#include "server/loop/expiry_judge.h"
#include "server/services/health/taken_addresses.h"

namespace cairn::server {

class TtlWitnesses final : private ExpiryJudge {
 public:
  // `may_hold` says whether the store can hold instances beside healthy ones.
  TtlWitnesses(MemberKernel& kernel, RegistryService& registry, TakenAddresses& addresses,
               absl::Duration longest_delay, std::function<bool()> may_hold);
  ~TtlWitnesses() override { kernel_.SetExpiryJudge(nullptr); }

  void OnChanged(const InstanceChanged& change);
  bool HasOverdue(const ServiceName& name) const {
    return services_.contains(name) && !services_.at(name).due.empty();
  }

 private:
  using Times = HeartbeatClock::Times;
  static constexpr absl::Duration kNever = -absl::InfiniteDuration();

  // What the listed instances of a service show.
  struct Life {
    absl::Duration read_at = kNever;    // on the loop's clock
    absl::Duration of_any = kNever;     // One has lived at this time.
    absl::Duration of_enough = kNever;  // Enough witnesses have.
    SignsOfLife of_newest = {};
    absl::Duration all_due_at = kNever;
    absl::Duration period = {};  // the longest TTL
    size_t instances = 0;
    size_t listed = 0;
  };
  struct Due {
    CatalogInstancePtr instance;
    bool waits_with_fleet = true;
  };
  struct Service {
    Life life;
    absl::btree_map<storage::LeaseId, Due> due;
    absl::Duration is_held_until = kNever;  // on the loop's clock
    bool wants_hold = false;
    bool proposes_hold = false;
  };

  bool IsDead(storage::LeaseId id) override;
  bool WaitsForSiblings(storage::LeaseId id) override;
  size_t awaited() const override { return awaited_; }

  CatalogInstancePtr InstanceOf(storage::LeaseId id) const;
  Life ReadLife(const ServiceName& name) const;
  void Refresh(const ServiceName& name, Service& service) const;
  bool IsDead(const Life& life, const CatalogInstance& instance, const Times& times);
  bool Waits(Service& service, const Times& times) const;
  void ReviewAfter(absl::Duration pause);
  void Review();
  void ProposeHold(const ServiceName& name, Service& service);

  MemberKernel& kernel_;
  RegistryService& registry_;
  TakenAddresses& addresses_;
  const absl::Duration longest_delay_;
  const std::function<bool()> may_hold_;
  HeartbeatClock* const clock_;
  std::map<ServiceName, Service> services_;  // that have had a due instance lately
  absl::flat_hash_set<int64_t> revived_;     // leases whose grant has ended a silence
  size_t awaited_ = 0;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_TTL_WITNESSES_H_
