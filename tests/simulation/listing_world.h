// Three members with the production registry and health checks, and instances whose truth the judge decides.
#ifndef CAIRN_TESTS_SIMULATION_LISTING_WORLD_H_
#define CAIRN_TESTS_SIMULATION_LISTING_WORLD_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/services/registry/registry.h"
#include "tests/simulation/member.h"

namespace cairn::sim {

class ListingWorld {
 public:
  // Members cannot tell a dead instance from one that is cut off. Only the judge knows which will return.
  enum class Truth : uint8_t { kReachable, kSilent, kPortClosed, kAnotherProgram };
  enum class Kind : uint8_t { kTtl, kTtlCheck, kChecked };

  struct Instance {
    v1::Instance spec;
    absl::Duration interval = {};  // of its heartbeats; 0 if members check it
    absl::Duration next_heartbeat = {};
    size_t member = 0;  // that it talks to
    bool is_answered = true;
    v1::InstanceState reports = v1::INSTANCE_STATE_PASSING;
    Truth truth = Truth::kReachable;
    bool is_listed = false;
  };
  struct Service {
    std::string name;
    Kind kind = Kind::kTtl;
    absl::Duration period = {};  // the longest TTL, or the time that checks need to fail plus one timeout
    bool has_one_ttl = true;
    bool lacks_route = false;  // Its silence fails a check at once, instead of by a timeout.
    v1::Check check = {};
    std::vector<Instance*> instances = {};
    size_t fewest_listed = 0;  // since the world has settled
    storage::Revision seen_at = {};
  };
  struct Wishes {         // The seed decides the rest.
    uint64_t fewest = 1;  // instances of the first service
    uint64_t most = 100;
    std::optional<Kind> kind = {};              // of the first service
    bool is_one_fleet = false;                  // at least 20 instances, all with the same TTL
    std::optional<absl::Duration> period = {};  // of that fleet
    double renews_after = 1.0 / 3;              // of a TTL
  };

  ListingWorld(uint64_t seed, const Wishes& wishes);
  ~ListingWorld();

  Dice& dice() { return dice_; }
  std::deque<Service>& services() { return services_; }
  // Of the member that callers ask. No fault hits it.
  server::Registry& registry();
  void Pass(absl::Duration time);
  absl::Duration Between(absl::Duration shortest, absl::Duration longest);

  Service& AddService(Kind kind);
  Instance& AddInstance(Service& service, const std::string& address = "");
  // Kills, freezes or restarts a member for so long.
  void LoseMember(absl::Duration time, bool may_freeze = true);
  void BlindMember() { blind_ = dice_.Below(members_.size()); }
  // True if only the blind member reports that it cannot reach instances, or if it checks none.
  bool NamesBlindMember() const;

 private:
  struct Served;

  void Start(size_t member);
  void Kill(size_t member, bool silent);
  void Register(const Instance& instance);
  void SendHeartbeats();
  void ReadLists();

  Scheduler scheduler_;
  Dice dice_;
  Network network_{scheduler_, dice_};
  const Wishes wishes_;
  const size_t asked_ = dice_.Below(3);
  std::optional<size_t> blind_;
  storage::Revision seen_at_;
  std::deque<Service> services_;
  std::deque<Instance> instances_;  // by id
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<std::unique_ptr<Served>> served_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_LISTING_WORLD_H_
