#include "client/bridge/bridge.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <random>
#include <set>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "common/message_text.h"

namespace cairn::client::bridge {
namespace {

constexpr size_t kWritingThreads = 8;
// The bridge plans again after so many writes, so that a change of health overtakes a long first copy.
constexpr size_t kWritesInOnePass = 500, kWritesLoggedOneByOne = 10;

// A step of the wall clock must not end a wait.
absl::Time SteadyNow() {
  return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

std::string TextOfCopy(const Instance& copy) {
  return MessageText(absl::StrCat(copy.service, " at ", copy.address, ":", copy.port));
}

std::string TextOfWrite(const Write& write) {
  constexpr std::array<const char*, 3> kVerbs = {"updated", "added", "removed"};
  const bool shows_health = write.kind != Write::Kind::kRemove && !write.copy.is_healthy();
  return absl::StrCat(kVerbs[static_cast<size_t>(write.kind)], " the copy of ", TextOfCopy(write.copy),
                      shows_health ? ", which is unhealthy" : "");
}

class Bridge {
 public:
  Bridge(Sides sides, Registry& for_pulse, const BridgeOptions& options, const std::atomic<bool>& stop)
      : name_(sides.bridge),
        options_(options),
        for_pulse_(for_pulse),
        stop_(stop),
        old_{sides.old},
        cairn_{sides.cairn} {
    if (std::string known = MoveIdOf(sides); !known.empty()) move_id_ = std::move(known);
    TakeList(old_, std::move(sides.in_old));
    TakeList(cairn_, std::move(sides.in_cairn));
  }

  absl::Status Run() {
    if (absl::Status status = Start(); !status.ok()) return status;
    Log(absl::StrCat("the bridge runs between ", old_.registry.name(), " and cairn"));
    {
      std::vector<std::jthread> threads;
      for (Side* side : {&old_, &cairn_}) {
        threads.emplace_back([this, side] {
          side->registry.Follow(
              stop_, [this, side](absl::StatusOr<Listing> list) { TakeList(*side, std::move(list)); });
        });
        threads.emplace_back([this, side] { KeepCopiesIn(*side); });
      }
      if (old_.registry.has_cached_list()) threads.emplace_back([this] { RenewCopies(); });
      KeepPulse();
    }
    for_pulse_.EndPulse(NewPulse(name_, run_id_, "")).IgnoreError();
    Log("the bridge has stopped. Its copies stay as they are, until it runs again or cairn migrate finish "
        "removes them");
    return absl::OkStatus();
  }

 private:
  // `mutex_` guards all but the registry.
  struct Side {
    Registry& registry;
    std::shared_ptr<const Listing> listing = std::make_shared<const Listing>();
    absl::Status read = {};
    // The list proves that an instance is gone only after this time.
    absl::Time trusted_from = absl::InfiniteFuture();
    absl::Time anchor_since = absl::InfinitePast();
    uint64_t doubts = 0;  // Each means that the registry may have lost the latest writes.
    std::string write_problem = {};
  };

  Side& OtherThan(const Side& side) { return &side == &old_ ? cairn_ : old_; }
  absl::Duration pulse_ttl() const {
    return std::clamp(options_.settle / 3, absl::Seconds(4), kLongestPulseTtl);
  }

  void Log(const std::string& text) {
    const std::scoped_lock lock(log_mutex_);
    options_.log(text);
  }

  // The anchors and the pulse prove the right to write.
  absl::Status Start() {
    const Instance pulse = NewPulse(name_, run_id_, "");
    absl::Status status = for_pulse_.BeginPulse(pulse, pulse_ttl());
    if (!status.ok()) return cairn_.registry.Failure("write to", status);
    // The old side comes first, because an anchor in cairn makes `cairn doctor` expect a bridge.
    for (Side* side : {&old_, &cairn_}) {
      if (status.ok()) status = CheckIsNotCairn(*side);
      if (!status.ok()) break;
      const Instance* anchor = FindAnchor(*side->listing, name_, side == &cairn_);
      status = side->registry.Register(NewAnchor(name_, move_id_, side->registry, OtherThan(*side).registry,
                                                 anchor == nullptr ? absl::Now() : SinceOf(*anchor)));
      if (!status.ok()) status = side->registry.Failure("write to", status);
    }
    if (!status.ok()) for_pulse_.EndPulse(pulse).IgnoreError();
    return status;
  }

  // Two addresses can lead to one registry. Its first list would then have our own pulse.
  absl::Status CheckIsNotCairn(const Side& side) {
    if (&side == &cairn_ || FindAnchor(*side.listing, name_, /*of_cairn=*/false) != nullptr)
      return absl::OkStatus();
    const absl::StatusOr<Listing> listing = side.registry.Read();
    if (!listing.ok() || LivePulses(*listing, name_).empty()) return listing.status();
    return absl::FailedPreconditionError("both sides are one registry: check their addresses");
  }

  void TakeList(Side& side, absl::StatusOr<Listing> list) {
    const std::scoped_lock lock(mutex_);
    const std::string name = side.registry.name();
    if (list.ok() != side.read.ok())
      Log(list.ok() ? name + " answers again"
                    : absl::StrCat("cannot read ", name,
                                   ", so all copies stay as they are: ", list.status().message()));
    const bool was_interrupted = !side.read.ok() || (list.ok() && list->server != side.listing->server);
    side.read = list.status();
    if (!list.ok()) return;
    for (const auto& [service, reason] : list->unseen) {
      if (!side.listing->unseen.contains(service) && (service.empty() || options_.selection.has(service)))
        Log(reason);
    }
    side.listing = std::make_shared<const Listing>(*std::move(list));
    const Instance* anchor = FindAnchor(*side.listing, name_, &side == &cairn_);
    const absl::Time since = anchor == nullptr ? absl::InfinitePast() : SinceOf(*anchor);
    const absl::Time former = std::exchange(side.anchor_since, since);
    // A second bridge may have registered a new anchor already.
    const bool has_lost_anchor = since != former && former != absl::InfinitePast();
    if (has_lost_anchor)
      Log(absl::StrCat("the service cairn-bridge has vanished from ", name,
                       ", so that list may be incomplete. The copies of its instances stay"));
    if (has_lost_anchor || was_interrupted) ++side.doubts;
    if (anchor == nullptr) {
      side.trusted_from = absl::InfiniteFuture();
    } else if (side.registry.has_cached_list() && (since != former || was_interrupted)) {
      // A restarted Eureka can have the anchor from a peer, and still lack other instances.
      side.trusted_from = SteadyNow() + options_.settle;
    } else if (since != former) {
      side.trusted_from = SteadyNow() + options_.settle -
                          std::clamp(absl::Now() - since, absl::ZeroDuration(), options_.settle);
    }
    ++version_;
    changed_.notify_all();
  }

  // One direction. A slow target holds up neither the other direction nor the reads.
  void KeepCopiesIn(Side& target) {
    const Side& source = OtherThan(target);
    Rules rules = RulesFor(name_, source.registry, target.registry, options_);
    Memory memory;
    uint64_t seen_version = 0, seen_doubts = 0, seen_source_doubts = 0;
    absl::Time anchor_written_at = SteadyNow();
    bool has_more = true, is_at_rest = false;
    std::shared_ptr<const Listing> planned_from = std::make_shared<const Listing>(),
                                   planned_to = planned_from;
    std::set<std::string> unfinished;  // the services that have had writes in the last plan
    while (!stop_) {
      std::unique_lock lock(mutex_);
      const bool has_news = changed_.wait_for(lock, std::chrono::milliseconds(500),
                                              [&] { return has_more || version_ != seen_version; });
      if (!has_news && is_at_rest) continue;
      seen_version = version_;
      has_more = is_at_rest = false;
      if (!source.read.ok() || !target.read.ok()) continue;
      const auto from_before = std::exchange(planned_from, source.listing),
                 to_before = std::exchange(planned_to, target.listing);
      const Listing &from = *planned_from, &to = *planned_to;
      const auto earlier =
          std::tuple(rules.trusts_source, rules.source_has_anchor, seen_source_doubts, seen_doubts);
      rules.trusts_source = SteadyNow() >= source.trusted_from;
      rules.source_has_anchor = source.trusted_from != absl::InfiniteFuture();
      if (std::exchange(seen_source_doubts, source.doubts) != source.doubts) memory.seen.clear();
      if (std::exchange(seen_doubts, target.doubts) != target.doubts) {
        memory.recent.clear();
        anchor_written_at = absl::InfinitePast();
      }
      lock.unlock();

      if (FindAnchor(to, name_, &target == &cairn_) == nullptr &&
          SteadyNow() - anchor_written_at >= rules.target_lag) {
        anchor_written_at = SteadyNow();
        const absl::Status status = target.registry.Register(
            NewAnchor(name_, move_id_, target.registry, source.registry, absl::Now()));
        if (!status.ok() && !stop_)
          Log(absl::StrCat("cannot register the bridge in ", target.registry.name(), ": ", status.message()));
      }
      std::set<std::string> names = std::exchange(unfinished, {});
      if (from_before != planned_from) AddChangedServices(*from_before, from, &names);
      if (to_before != planned_to) AddChangedServices(*to_before, to, &names);
      AddWaitingServices(memory, &names);
      const bool plans_all = (rules.source_can_list_a_part && !names.empty()) ||
                             earlier != std::tuple(rules.trusts_source, rules.source_has_anchor,
                                                   seen_source_doubts, seen_doubts);
      std::vector<Write> writes =
          plans_all ? PlanWrites(from, to, rules, SteadyNow(), &memory)
                    : PlanWrites(PartOf(from, names), PartOf(to, names), rules, SteadyNow(), &memory);
      for (const Write& write : writes) unfinished.insert(absl::AsciiStrToLower(write.copy.service));
      has_more = writes.size() > kWritesInOnePass;
      // Only a new list can then cause a write.
      is_at_rest = writes.empty() && rules.trusts_source &&
                   FindAnchor(to, name_, &target == &cairn_) != nullptr && memory.recent.empty() &&
                   memory.refused.empty() && memory.missing.empty();
      if (has_more) writes.resize(kWritesInOnePass);
      const absl::Status reached = Send(target.registry, std::move(writes), &memory);
      NoteWriteProblem(target, reached, memory);
      if (!reached.ok()) Pause(absl::Seconds(1), stop_);
    }
  }

  // Returns UNAVAILABLE if the target has not answered. The remaining writes then wait for the next pass.
  absl::Status Send(Registry& target, std::vector<Write> writes, Memory* memory) {
    std::mutex mutex;
    absl::Status reached;
    std::atomic<bool> has_failed = false;
    std::array<size_t, 3> done = {};
    InParallel(writes.size(), kWritingThreads, [&](size_t i) {
      if (has_failed) return;
      const Write& write = writes[i];
      const absl::Status status =
          write.kind == Write::Kind::kRemove ? target.Remove(write.copy) : target.Register(write.copy);
      const std::scoped_lock lock(mutex);
      if (absl::IsUnavailable(status)) {
        has_failed = true;
        reached = status;
      }
      if (RecordWrite(write, status, SteadyNow(), memory))
        Log(absl::StrCat(target.name(), " refuses the copy of ", TextOfCopy(write.copy), ": ",
                         status.message()));
      if (!status.ok()) return;
      ++done[static_cast<size_t>(write.kind)];
      if (writes.size() <= kWritesLoggedOneByOne)
        Log(absl::StrCat("in ", target.name(), ": ", TextOfWrite(write)));
      if (write.kind == Write::Kind::kAdd && !write.copy.left_out.empty())
        Log(absl::StrCat("the copy of ", TextOfCopy(write.copy),
                         " lacks metadata that does not fit the limits of ", target.protocol(), ": ",
                         write.copy.left_out));
    });
    if (writes.size() > kWritesLoggedOneByOne && done != decltype(done){})
      Log(absl::StrCat("in ", target.name(), ": added ", done[1], " copies, updated ", done[0],
                       ", and removed ", done[2]));
    return reached;
  }

  void NoteWriteProblem(Side& target, const absl::Status& reached, const Memory& memory) {
    if (stop_) return;
    const std::string name = target.registry.name(),
                      unreachable = absl::StrCat("cannot write to ", name, ": ");
    std::string problem;
    if (!reached.ok()) {
      problem = absl::StrCat(unreachable, reached.message());
    } else if (!memory.refused.empty()) {
      const Memory::Refusal& first = memory.refused.begin()->second;
      problem = absl::StrCat(name, " refuses ", memory.refused.size(),
                             memory.refused.size() == 1 ? " copy, that of " : " copies, such as that of ",
                             TextOfCopy(first.write.copy), ": ", first.why.message());
    }
    const std::scoped_lock lock(mutex_);
    if (!reached.ok() && !target.write_problem.starts_with(unreachable)) Log(problem);
    target.write_problem = std::move(problem);
  }

  // This goes on while cairn is away, because the copies are still listed.
  void RenewCopies() {
    for (absl::Time last = SteadyNow(); Pause(absl::Milliseconds(100), stop_);) {
      const absl::Duration period = old_.registry.renewal_period();
      if (SteadyNow() - last < period) continue;
      last = std::max(last + period, SteadyNow() - period);
      std::unique_lock lock(mutex_);
      const Listing listing = old_.read.ok() ? *old_.listing : Listing();
      lock.unlock();
      std::vector<const Instance*> marked;
      listing.ForEach([&](const Instance& instance) {
        if (instance.mark == name_) marked.push_back(&instance);
      });
      InParallel(marked.size(), kWritingThreads / 2, [&](size_t i) {
        if (!stop_) old_.registry.Renew(*marked[i]);
      });
    }
  }

  std::string Problem() {
    const std::scoped_lock lock(mutex_);
    for (const Side* side : {&old_, &cairn_}) {
      if (!side->read.ok())
        return absl::StrCat("cannot read ", side->registry.name(), ": ", side->read.message());
    }
    std::vector<std::string> problems;
    for (const Side* side : {&old_, &cairn_}) {
      if (!side->write_problem.empty()) problems.push_back(side->write_problem);
      const std::vector<std::string> unseen = UnseenIn(*side->listing, options_.selection);
      if (!unseen.empty()) problems.push_back(unseen.front());
    }
    return absl::StrJoin(problems, "; ");
  }

  void KeepPulse() {
    std::string reported;
    while (Pause(pulse_ttl() / 6, stop_)) {
      const std::string problem = Problem();
      const Instance pulse = NewPulse(name_, run_id_, problem);
      if (problem == reported && for_pulse_.Beat(pulse).ok()) continue;
      if (for_pulse_.BeginPulse(pulse, pulse_ttl()).ok()) reported = problem;
    }
  }

  const std::string name_;
  const BridgeOptions& options_;
  Registry& for_pulse_;
  const std::atomic<bool>& stop_;
  const std::string run_id_ = absl::StrCat(absl::Hex(std::random_device()(), absl::kZeroPad8));
  std::string move_id_ = run_id_;
  std::mutex log_mutex_, mutex_;
  std::condition_variable changed_;
  uint64_t version_ = 0;  // of both lists
  Side old_, cairn_;
};

}  // namespace

Rules RulesFor(const std::string& bridge, const Registry& source, const Registry& target,
               const BridgeOptions& options) {
  Rules rules{.bridge = bridge,
              .selection = options.selection,
              .settle = options.settle,
              .source_can_list_a_part = source.has_cached_list()};
  if (target.is_cairn()) rules.suppresses_up_to = Health::kDrained;
  if (target.has_cached_list()) {
    rules.target_lag = absl::Seconds(40);
    // Eureka still lists a program that has just moved. If the copy waited for that to end, Eureka's clients
    // would see neither of them for another 30 s.
    rules.suppresses_up_to.reset();
  }
  return rules;
}

absl::Status RunBridge(Sides sides, Registry& for_pulse, const BridgeOptions& options,
                       const std::atomic<bool>& stop) {
  return Bridge(std::move(sides), for_pulse, options, stop).Run();
}

}  // namespace cairn::client::bridge
