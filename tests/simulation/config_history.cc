#include "tests/simulation/config_history.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

bool Keeps(const ConfigHeadState& head, uint64_t number) {
  return head.oldest != 0 && number >= head.oldest && number <= head.newest;
}

std::string DescribeItem(const ConfigItems& items, const std::string& key) {
  const auto item = items.find(key);
  return item == items.end() ? "nothing"
                             : absl::StrCat("\"", item->second.value.substr(0, 40), "\" of release ",
                                            item->second.release, item->second.hidden ? ", hidden" : "");
}

// Of the first key that differs; empty: none does.
std::string Difference(const ConfigItems& shown, const ConfigItems& expected) {
  std::set<std::string> keys;
  for (const ConfigItems* items : {&shown, &expected}) {
    for (const auto& [key, item] : *items) keys.insert(key);
  }
  for (const std::string& key : keys) {
    const auto a = shown.find(key);
    const auto b = expected.find(key);
    if (a != shown.end() && b != expected.end() && a->second == b->second) continue;
    return absl::StrCat(key, " is ", DescribeItem(shown, key), ", expected ", DescribeItem(expected, key));
  }
  return "";
}

// Which step a guard that ended the rollout has judged. It may have been promoted meanwhile.
uint32_t JudgedStep(const ConfigHeadState& head) {
  constexpr std::string_view kBefore = " s after step ";
  const size_t at = head.reason.find(kBefore);
  if (at == std::string::npos) return head.step;
  return static_cast<uint32_t>(std::max(std::atoi(head.reason.c_str() + at + kBefore.size()), 1)) - 1;
}

}  // namespace

void ConfigHistory::OnMemberStart(int64_t revision) {
  // It had flushed what its process did not live to tell.
  if (revision > std::max<int64_t>(applied_, 1)) incomplete_ = true;
}

void ConfigHistory::OnApplied(int64_t revision, const ConfigChanges& changes, absl::Duration now) {
  if (incomplete_) return;
  if (revision <= applied_) {
    const auto logged = log_.find(revision);
    if (changes != (logged == log_.end() ? ConfigChanges() : logged->second)) {
      Violate(absl::StrCat("two members apply different changes of configurations at revision ", revision));
    }
    return;
  }
  applied_ = revision;
  known_ = std::max(known_, revision);
  if (changes.empty()) return;
  log_[revision] = changes;
  for (const ConfigChange& change : changes) {
    if (change.release.has_value()) {
      OnRelease(revision, change.name_space, *change.release);
    } else if (change.rejecting.has_value()) {
      rollouts_[HeadAt(change.name_space, revision).rollout].rejecting[change.rejecting->first] =
          change.rejecting->second;
    } else {
      OnHead(revision, change.name_space, change.head.value_or(ConfigHeadState()), now);
    }
  }
}

// --- Releases ---

void ConfigHistory::OnRelease(int64_t revision, const std::string& name, const ConfigReleaseState& release) {
  const std::string which = absl::StrCat("release ", release.number, " of ", name);
  const auto [known, fresh] = released_.emplace(std::pair(name, release.number), release);
  if (!fresh) {
    if (known->second != release) Violate(which + " has changed after it was published");
    return;
  }
  uint64_t& newest = newest_[name];
  if (release.number != newest + 1) Violate(absl::StrCat(which, " follows release ", newest));
  newest = std::max(newest, release.number);
  const auto found = asked_.find(release.comment);
  if (found == asked_.end() || found->second.name_space != name) {
    return Violate(absl::StrCat(which, " was published by nobody"));
  }
  const ConfigAsked& asked = found->second;
  if (!number_of_.emplace(release.comment, release.number).second) {
    Violate(absl::StrCat(which, " was published before: ", release.comment));
  }
  if (refused_.contains(release.comment)) {
    Violate(absl::StrCat(which, " is there though it was refused: ", release.comment));
  }
  const ConfigHeadState before = HeadAt(name, revision - 1);
  if (release.base != before.current || asked.base.value_or(release.base) != release.base) {
    Violate(absl::StrCat(which, " is based on ", release.base, ", its publisher saw ",
                         asked.base.value_or(before.current), ", and ", before.current, " was current"));
  }
  if (before.runs() && !asked.aborts_rollout) {
    Violate(absl::StrCat(which, " was published during rollout ", before.rollout));
  }
  if (release.restored != asked.restores) {
    Violate(absl::StrCat(which, " restores ", release.restored, ", expected ", asked.restores));
  }
  const Content* base = ContentOf(name, asked.restores != 0 ? asked.restores : release.base);
  const Content former = base == nullptr ? Content() : *base;
  Content content = former;
  if (asked.clear) content.items.clear();
  for (const auto& [key, item] : asked.edit) {
    if (!item.has_value()) {
      content.items.erase(key);
      continue;
    }
    // What stays as it is stays of its release, also where the publisher said it anew.
    const auto had = former.items.find(key);
    const bool same =
        had != former.items.end() && had->second.value == item->value && had->second.hidden == item->hidden;
    content.items[key] = {item->value, item->hidden, same ? had->second.release : release.number};
  }
  if (asked.parent_release.has_value()) content.parent_release = asked.parent_release;
  contents_[{name, release.number}] = std::move(content);
}

void ConfigHistory::Published(const std::string& comment, uint64_t number, int64_t revision, int64_t floor) {
  if (incomplete_) return;
  const auto logged = number_of_.find(comment);
  if (logged == number_of_.end() || logged->second != number) {
    Violate(absl::StrCat("a publisher was told release ", number, ", the log has ",
                         logged == number_of_.end() ? 0 : logged->second));
  }
  if (revision <= floor) {
    Violate(absl::StrCat("release ", number, " was published at revision ", revision, ", and ", floor,
                         " had been seen before"));
  }
}

void ConfigHistory::Refused(const std::string& comment) {
  refused_.insert(comment);
  if (number_of_.contains(comment)) {
    Violate(absl::StrCat("a publication was refused and is there: ", comment));
  }
}

const ConfigHistory::Content* ConfigHistory::ContentOf(const std::string& name, uint64_t number) const {
  const auto found = contents_.find({name, number});
  return found == contents_.end() ? nullptr : &found->second;
}

// --- Heads and rollouts ---

ConfigHeadState ConfigHistory::HeadAt(const std::string& name, int64_t revision) const {
  const auto heads = heads_.find(name);
  if (heads == heads_.end()) return {};
  const auto next = heads->second.upper_bound(revision);
  return next == heads->second.begin() ? ConfigHeadState() : std::prev(next)->second;
}

void ConfigHistory::OnHead(int64_t revision, const std::string& name, const ConfigHeadState& head,
                           absl::Duration now) {
  const ConfigHeadState before = HeadAt(name, revision - 1);
  if (head.newest != newest_[name]) {
    Violate(absl::StrCat(name, " has ", head.newest, " as its newest release, there was ", newest_[name]));
  }
  const ConfigAsked* published = nullptr;
  if (head.newest > before.newest) {
    const auto release = released_.find({name, head.newest});
    const auto asked = release == released_.end() ? asked_.end() : asked_.find(release->second.comment);
    if (asked != asked_.end()) published = &asked->second;
  }
  const bool deleted = head.current == 0 && head.oldest == 0 && deletions_.contains(name);
  const bool released = published != nullptr && published->steps.empty() && head.current == head.newest;
  const bool rolled_out = before.runs() && head.rollout == before.rollout &&
                          head.phase == RolloutPhase::kCompleted && head.current == before.target;
  if (head.current != before.current && !deleted && !released && !rolled_out) {
    Violate(absl::StrCat(name, " has release ", head.current, " after ", before.current,
                         ", and nobody has published it for all"));
  }
  if (!deleted) CheckRolloutFollows(revision, name, head, published, now);
  heads_[name][revision] = head;
  changed_at_ = now;
  for (const auto& [each, heads] : heads_) CheckKept(each, heads.rbegin()->second);
}

void ConfigHistory::CheckRolloutFollows(int64_t revision, const std::string& name,
                                        const ConfigHeadState& head, const ConfigAsked* published,
                                        absl::Duration now) {
  const ConfigHeadState before = HeadAt(name, revision - 1);
  const std::string which = absl::StrCat("rollout ", head.rollout, " of ", name);
  if (head.rollout != before.rollout) {
    const bool asked = published != nullptr && !published->steps.empty();
    if (!asked || head.rollout != revision || head.base != before.current || head.target != head.newest ||
        head.step != 0 || !head.runs()) {
      return Violate(absl::StrCat(which, " begins at revision ", revision, " with step ", head.step, " from ",
                                  head.base, " to ", head.target, ", as nobody asked"));
    }
    Rollout& rollout = rollouts_[head.rollout];
    rollout.steps = published->steps;
    rollout.guard = published->guard;
    rollout.bake = published->bake;
    rollout.begun = {now};
    return;
  }
  if (head.rollout == 0) return;
  if (head.base != before.base || head.target != before.target) {
    return Violate(absl::StrCat(which, " has another base or target than it began with"));
  }
  if (!before.runs()) {
    if (head.phase != before.phase) Violate(which + " goes on after its end");
    return;
  }
  Rollout& rollout = rollouts_[head.rollout];
  if (!head.runs()) return CheckEnd(which, name, before, head, published, now);
  if (head.step == before.step) return;
  if (head.step != before.step + 1 ||
      (!CheckBakedStep(which, before, head, now) && ++rollout.promoted > rollout.may_move)) {
    Violate(absl::StrCat(which, " goes from step ", before.step, " to ", head.step, " after ",
                         rollout.may_move, " promotions"));
  }
  rollout.begun.push_back(now);
}

bool ConfigHistory::CheckBakedStep(const std::string& which, const ConfigHeadState& before,
                                   const ConfigHeadState& head, absl::Duration now) {
  const Rollout& rollout = rollouts_[head.rollout];
  if (!head.moved_by_clock || rollout.bake == absl::ZeroDuration()) return false;
  ++baked_steps_;
  const absl::Duration lasted = now - rollout.begun.back();
  if (head.skipped_steps == before.skipped_steps && lasted < rollout.bake / (1 + terms_.clock_error))
    Violate(absl::StrCat(which, " leaves step ", before.step, " after only ", absl::FormatDuration(lasted)));
  if (before.paused) Violate(which + " advances while it is paused");
  std::set<uint64_t> rejecting;
  for (const auto& [member, clients] : rollout.rejecting) rejecting.insert(clients.begin(), clients.end());
  if (GuardForbids(head.rollout, static_cast<uint32_t>(rejecting.size())))
    Violate(absl::StrCat(which, " advances although the log has ", rejecting.size(), " rejections"));
  return true;
}

void ConfigHistory::CheckEnd(const std::string& which, const std::string& name, const ConfigHeadState& before,
                             const ConfigHeadState& head, const ConfigAsked* published, absl::Duration now) {
  Rollout& rollout = rollouts_[head.rollout];
  if (head.phase == RolloutPhase::kCompleted) {
    const bool last = before.step + 1 == rollout.steps.size() &&
                      (CheckBakedStep(which, before, head, now) || ++rollout.promoted <= rollout.may_move);
    if (!last && !rollout.may_complete) Violate(which + " is completed, and nobody asked for it");
    return;
  }
  if (published != nullptr && published->aborts_rollout) return;
  if (!absl::StartsWith(head.reason, "guard: ")) {
    if (!aborts_.contains(head.rollout)) Violate(which + " is aborted, and nobody asked for it");
    return;
  }
  ++guard_aborts_;
  const size_t rejected = rejections_[{name, head.target}].size();
  const bool too_many = rollout.guard.max_rejected.has_value() && rejected > *rollout.guard.max_rejected;
  const absl::Duration lasted =
      now - rollout.begun[std::min<size_t>(JudgedStep(head), rollout.begun.size() - 1)];
  const bool too_late =
      rollout.guard.min_applied_percent > 0 && lasted >= rollout.guard.within / (1 + terms_.clock_error);
  if (too_many || too_late) return;
  Violate(absl::StrCat(which, " was aborted after ", absl::FormatDuration(lasted), " when ", rejected,
                       " clients had rejected it, by its ", head.reason));
}

void ConfigHistory::AsksToPromote(int64_t rollout, bool all_steps) {
  const auto found = rollouts_.find(rollout);
  if (found == rollouts_.end()) return;
  if (all_steps) {
    found->second.may_complete = true;
  } else {
    ++found->second.may_move;
  }
}

bool ConfigHistory::GuardForbids(int64_t rollout, uint32_t rejected) const {
  const auto found = rollouts_.find(rollout);
  if (found == rollouts_.end()) return false;
  const std::optional<uint32_t> most = found->second.guard.max_rejected;
  return most.has_value() && rejected > *most;
}

void ConfigHistory::CheckKept(const std::string& name, const ConfigHeadState& head) {
  std::vector<uint64_t> in_use = {head.current};
  if (head.runs()) in_use.insert(in_use.end(), {head.base, head.target});
  const ConfigHeadState parent = HeadAt(terms_.parent, applied_);
  for (const uint64_t number : in_use) {
    if (number == 0) continue;
    const Content* content = ContentOf(name, number);
    const uint64_t pinned = content == nullptr ? 0 : content->parent_release.value_or(0);
    if (!Keeps(head, number) || (pinned != 0 && !Keeps(parent, pinned))) {
      Violate(absl::StrCat("release ", number, " of ", name, " is in use, and it or release ", pinned,
                           " of its parent is not in the history any more"));
    }
  }
}

// --- What is shown ---

bool ConfigHistory::MayHave(const std::string& name, int64_t revision, const ConfigReader& reader,
                            uint64_t number) {
  const ConfigHeadState head = HeadAt(name, revision);
  const bool selected = head.runs() && number == head.target;
  if (!selected && number != head.current) return false;
  if (!head.runs()) return true;
  Rollout& rollout = rollouts_[head.rollout];
  bool must = false;
  bool may = false;
  for (size_t i = 0; i <= head.step && i < rollout.steps.size() && !reader.id.empty(); ++i) {
    const ConfigStep& step = rollout.steps[i];
    must = must || (step.canaries && reader.canary) || step.percent >= 100;
    may = may || step.percent > 0;
  }
  if (must || !may) return selected == must;
  // By its id: the same at all times and members, and once selected always so.
  const auto [choice, fresh] =
      rollout.choices.try_emplace(reader.id, -1, std::numeric_limits<int64_t>::max());
  auto& [last_without, first_with] = choice->second;
  // With a bake, the leader names canaries within a step, so the revision decides.
  const int64_t moment = rollout.bake > absl::ZeroDuration() ? revision : head.step;
  if (selected) {
    first_with = std::min(first_with, moment);
  } else {
    last_without = std::max(last_without, moment);
  }
  return last_without < first_with;
}

void ConfigHistory::Shown(const ConfigReader& reader, const ConfigShown& shown, int64_t floor,
                          const char* what) {
  if (incomplete_) return;
  const std::string which =
      absl::StrCat(what, " of ", shown.name_space, " by client ", reader.id, " at revision ", shown.revision);
  if (shown.revision < floor) Violate(absl::StrCat(which, " comes after ", floor, " had been seen"));
  const auto number_of = [&](const std::string& name) {
    const auto found = shown.releases.find(name);
    return found == shown.releases.end() ? 0 : found->second;
  };
  const uint64_t own = number_of(shown.name_space);
  if (!MayHave(shown.name_space, shown.revision, reader, own)) {
    return Violate(absl::StrCat(which, " shows release ", own));
  }
  ConfigItems expected;
  const Content* content = ContentOf(shown.name_space, own);
  if (content != nullptr) {
    expected = content->items;
    if (content->parent_release.has_value()) {
      const uint64_t pinned = *content->parent_release;
      const uint64_t inherited = number_of(terms_.parent);
      if (pinned != 0 ? inherited != pinned : !MayHave(terms_.parent, shown.revision, reader, inherited)) {
        return Violate(absl::StrCat(which, " shows release ", inherited, " of its parent"));
      }
      const Content* parent = ContentOf(terms_.parent, inherited);
      if (parent != nullptr) expected.insert(parent->items.begin(), parent->items.end());
    }
  }
  std::erase_if(expected, [](const auto& item) { return item.second.hidden; });
  const std::string difference = Difference(shown.items, expected);
  if (!difference.empty()) Violate(absl::StrCat(which, " is not release ", own, ": ", difference));
}

void ConfigHistory::ReleaseShown(const std::string& name, uint64_t number, const ConfigItems& items,
                                 int64_t revision) {
  if (incomplete_) return;
  const std::string which = absl::StrCat("release ", number, " of ", name, ", read at revision ", revision);
  const Content* content = ContentOf(name, number);
  if (content == nullptr || !Keeps(HeadAt(name, revision), number)) {
    return Violate(which + ", is not in the history");
  }
  const std::string difference = Difference(items, content->items);
  if (!difference.empty()) Violate(absl::StrCat(which, ", is not whole: ", difference));
}

void ConfigHistory::ReleaseMissed(const std::string& name, uint64_t number, int64_t floor) {
  if (incomplete_ || !Keeps(HeadAt(name, floor), number)) return;
  const std::map<int64_t, ConfigHeadState>& heads = heads_[name];
  const bool gone = std::any_of(heads.upper_bound(floor), heads.end(),
                                [&](const auto& head) { return !Keeps(head.second, number); });
  if (!gone) Violate(absl::StrCat("release ", number, " of ", name, " is in the history and can't be read"));
}

}  // namespace cairn::sim
