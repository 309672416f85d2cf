#include "server/services/registry/picks.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

#include "common/balance/maglev.h"
#include "common/balance/ring_hash.h"
#include "common/instance/calls.h"
#include "common/names/limits.h"
#include "server/services/registry/selector.h"

namespace cairn::server {
namespace {

using balance::Policy;
using cairn::v1::PickRequest;

// What a picker keeps of each candidate, generously: ids, turns, places in a table.
constexpr size_t kCandidateBytes = 256;
constexpr size_t kRingPointBytes = 24;

// Above so many instances each has half as many points on the ring for twice as many, so that the ring stays
// below a million or two, and an update takes milliseconds.
constexpr size_t kInstancesWithAllPoints = 4096;
constexpr uint32_t kFewestPoints = 16;

Policy PolicyOf(cairn::v1::PickPolicy policy) {
  switch (policy) {
    case cairn::v1::PICK_POLICY_ROUND_ROBIN:
      return Policy::kRoundRobin;
    case cairn::v1::PICK_POLICY_WEIGHTED_RANDOM:
      return Policy::kWeightedRandom;
    case cairn::v1::PICK_POLICY_RING_HASH:
      return Policy::kRingHash;
    case cairn::v1::PICK_POLICY_MAGLEV:
      return Policy::kMaglev;
    default:
      return Policy::kSmoothWeighted;
  }
}

std::string StartOfPickQuestions(const CatalogService& service) {
  std::string start = service.name.name_space;
  start.push_back('\0');  // names have none
  start += service.name.service;
  start.push_back('\0');
  return start;
}

std::optional<size_t> PlaceOfId(const std::vector<CatalogInstancePtr>& instances, const std::string& id) {
  const auto at = std::lower_bound(
      instances.begin(), instances.end(), id,
      [](const CatalogInstancePtr& one, const std::string& id) { return one->shown.id() < id; });
  if (at == instances.end() || (*at)->shown.id() != id) return std::nullopt;
  return static_cast<size_t>(at - instances.begin());
}

std::string PickQuestionOf(const CatalogService& service, const PickRequest& request,
                           const InstanceSelector& selector) {
  std::string question = StartOfPickQuestions(service);
  question.push_back(static_cast<char>(PolicyOf(request.policy())));
  question += request.from_zone();
  question.push_back('\0');
  question += selector.key();
  return question;
}

InstanceSelector SelectorOf(const PickRequest& request) {
  // Zone first counts also those of the zone that cannot be used.
  cairn::v1::Selector selector = request.selector();
  selector.set_only_healthy(false);
  return InstanceSelector(selector);
}

uint32_t RingPointsFor(size_t instances) {
  uint32_t points = balance::RingHash::kDefaultPoints;
  for (size_t most = kInstancesWithAllPoints; instances > most && points > kFewestPoints; most *= 2) {
    points /= 2;
  }
  return points;
}

size_t BytesOf(Policy policy, size_t instances, uint32_t ring_points, bool zone_first) {
  size_t bytes = instances * kCandidateBytes;
  if (policy == Policy::kMaglev) bytes += balance::Maglev::kDefaultSize * sizeof(uint32_t);
  if (policy == Policy::kRingHash) bytes += instances * ring_points * kRingPointBytes;
  return zone_first ? 3 * bytes : bytes;  // for the zone, for all others, for all
}

// Most changes, such as a note or new metadata, leave the picker as it is. Returns false after any other
// change.
bool ReplaceEqualCandidates(const CatalogService& service, const InstanceSelector& selector,
                            std::vector<CatalogInstancePtr>& kept) {
  const auto candidate_of = [](const CatalogInstance& one) {
    return meaning::CandidateOf(one.shown, IsHealthy(one.shown.state()));
  };
  auto next = kept.begin();
  for (const auto& [id, instance] : service.instances) {
    if (next == kept.end() || *next != instance) {
      if (!selector.Matches(instance->shown)) continue;
      if (next == kept.end()) return false;
      const balance::Candidate before = candidate_of(**next), after = candidate_of(*instance);
      const auto fields_of = [](const balance::Candidate& one) {
        return std::tie(one.id, one.zone, one.weight, one.priority, one.eligible);
      };
      if (fields_of(before) != fields_of(after)) return false;
      *next = instance;
    }
    ++next;
  }
  return next == kept.end();
}

}  // namespace

void InstancePicks::Update(const CatalogService& service, const PickRequest& request, Kept* kept) {
  const InstanceSelector selector = SelectorOf(request);
  kept->changed_at = service.changed;
  const bool is_whole = kept->picker != nullptr && !std::exchange(kept->has_released, false);
  if (is_whole && ReplaceEqualCandidates(service, selector, kept->instances)) return;
  kept->instances.clear();
  std::vector<balance::Candidate> candidates;
  for (const auto& [id, instance] : service.instances) {
    const cairn::v1::Instance& shown = instance->shown;
    if (!selector.Matches(shown)) continue;
    balance::Candidate candidate = meaning::CandidateOf(shown, IsHealthy(shown.state()));
    // Zone first keeps tables for each zone there is; of all of them only the caller's is needed.
    if (candidate.zone != request.from_zone()) candidate.zone.clear();
    candidates.push_back(std::move(candidate));
    kept->instances.push_back(instance);
  }
  balance::PickerOptions options;
  options.policy = PolicyOf(request.policy());
  options.zone_first = !request.from_zone().empty();
  options.ring_points = RingPointsFor(candidates.size());
  if (kept->picker == nullptr || kept->ring_points != options.ring_points) {
    options.seed = random_.Next();
    kept->ring_points = options.ring_points;
    kept->picker = balance::MakePicker(options);
  }
  kept->picker->Update(candidates);
  kept_bytes_ -= kept->bytes;
  kept->bytes = BytesOf(options.policy, candidates.size(), options.ring_points, options.zone_first) +
                kept->question.size();
  kept_bytes_ += kept->bytes;
}

InstancePicks::Kept& InstancePicks::KeptFor(const CatalogService& service, const PickRequest& request) {
  std::string question = PickQuestionOf(service, request, SelectorOf(request));
  if (const auto found = by_question_.find(question); found != by_question_.end()) {
    kept_.splice(kept_.begin(), kept_, found->second);
  } else {
    kept_.emplace_front().question = question;
    questions_.emplace(kept_.front().question, kept_.begin());
    by_question_.emplace(std::move(question), kept_.begin());
  }
  Kept& kept = kept_.front();
  if (kept.picker == nullptr || kept.has_released || kept.changed_at != service.changed) {
    Update(service, request, &kept);
    DropBeyondLimit();
  }
  return kept;
}

// The newest stays, however large it is.
void InstancePicks::DropBeyondLimit() {
  while (kept_.size() > 1 &&
         (kept_bytes_ > registry_limits::kPickersBytes || kept_.size() > registry_limits::kPickers)) {
    Drop(std::prev(kept_.end()));
  }
}

void InstancePicks::Drop(std::list<Kept>::iterator kept) {
  kept_bytes_ -= kept->bytes;
  questions_.erase(kept->question);
  by_question_.erase(kept->question);
  kept_.erase(kept);
}

void InstancePicks::OnRemoved(const CatalogService& service, const CatalogInstance& removed) {
  if (kept_.empty()) return;
  const std::string start = StartOfPickQuestions(service);
  for (auto at = questions_.lower_bound(start); at != questions_.end() && at->first.starts_with(start);) {
    Kept& kept = *at->second;
    if (service.instances.empty()) {
      Drop(at->second);
      at = questions_.lower_bound(start);
      continue;
    }
    if (PlaceOfId(kept.instances, removed.shown.id()).has_value()) {
      kept.instances.clear();  // The picker itself stays, and so do its turns.
      kept.has_released = true;
    }
    ++at;
  }
}

InstancePicks::Picked InstancePicks::Pick(const CatalogService& service, const PickRequest& request) {
  Kept& kept = KeptFor(service, request);
  balance::PickContext context;
  if (!request.key().empty()) context.hash = balance::HashOf(request.key());
  context.zone = request.from_zone();
  std::vector<size_t> avoid;
  for (const std::string& id : request.avoid_ids()) {
    if (const std::optional<size_t> place = PlaceOfId(kept.instances, id)) avoid.push_back(*place);
  }
  context.avoid = avoid;
  const std::optional<size_t> picked = kept.picker->Pick(context);
  return {picked.has_value() ? kept.instances[*picked] : nullptr, kept.instances.size()};
}

void InstancePicks::Clear() {
  questions_.clear();
  kept_.clear();
  by_question_.clear();
  kept_bytes_ = 0;
}

}  // namespace cairn::server
