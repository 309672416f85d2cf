#include "client/cli/config/rollout_watch.h"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/rollout_text.h"
#include "client/config_client.h"
#include "client/terminal/progress.h"
#include "client/terminal/text.h"
#include "common/format_id.h"

namespace cairn::client {
namespace {

// Members say their totals once a second.
constexpr std::chrono::seconds kBetweenLooks{1};
// They may be two seconds old (proto/cairn/v1/config.proto): of a new step, the third look's are the first
// that are surely its own.
constexpr int kLooksUntilOwnTotals = 3;
// With their default settings, the libraries leave a frozen member within about 15 seconds.
constexpr std::chrono::seconds kTimeForClientsToMove{30};
// When a member returns, the watch gives its clients this long to connect to it again.
constexpr std::chrono::seconds kTimeForClientsToReturn{5};
// Clients that only change their member are back within so many looks.
constexpr int kLooksWithoutClients = 20;
// The counts need a few seconds to show a restart.
constexpr int kLooksOfLastingWait = 5;
// Each step waits about half as long for the members' counts.
constexpr int kLooksOfLastingCount = 12;
// Without this limit, a member that comes and goes would hold the watch for ever.
constexpr int kSilencesAwaited = 3;

absl::Status NoRollout(const std::string& name_space) {
  return absl::NotFoundError(
      absl::StrCat(name_space, " has had no rollout: begin one with cairn config rollout start"));
}

// Shows how far it is, on a terminal in one line, else a line for each change.
class RolloutScreen {
 public:
  explicit RolloutScreen(Session& session) : session_(session), progress_(session.progress()) {}

  // A log gets no line for each tick of the clock, and only one for a wait that lasts.
  void Show(const v1::Rollout& rollout, bool is_short_wait) {
    const bool is_log = !session_.json() && session_.progress() == nullptr;
    if (is_log && is_short_wait) return;
    v1::Rollout compared = rollout;
    if (session_.json() || is_log) compared.clear_next_step_in_s();
    if (is_log && rollout.wait() != v1::ROLLOUT_WAIT_UNSPECIFIED) compared.clear_concern();
    compared.clear_deadline_in_s();
    std::string state = session_.json() ? ToJson(compared).dump() : ProgressText(compared);
    if (state == last_) return;
    last_ = std::move(state);
    const std::string text = ProgressText(rollout);
    if (session_.json()) {
      session_.PrintJson({{"rollout", ToJson(rollout)}});
    } else if (session_.progress() != nullptr && progress_.has_value()) {
      progress_->Text(text);
    } else {
      session_.out() << text << '\n';
    }
    session_.out().flush();
  }
  // On a terminal, the note replaces the line of progress, and the next Show() draws that line again.
  void Note(const std::string& text) {
    if (!session_.json() && session_.progress() != nullptr && progress_.has_value() && !last_.empty()) {
      progress_->Text("");
      last_.clear();
    }
    session_.Note(text);
  }
  // What stays on the screen.
  void Finish(const v1::Rollout& rollout) {
    progress_.reset();
    if (session_.json()) return;
    if (session_.progress() != nullptr) session_.out() << ProgressText(rollout) << '\n';
    if (!rollout.reason().empty())
      session_.out() << "reason: " << WithChild(rollout, rollout.reason()) << '\n';
    for (const std::string& rejection : rollout.rejections()) {
      session_.out() << "rejected: " << Cell(rejection) << '\n';
    }
  }

 private:
  Session& session_;
  std::optional<Progress> progress_;
  std::string last_;
};

bool IsAway(const absl::Status& status) {
  return status.code() == absl::StatusCode::kUnavailable ||
         status.code() == absl::StatusCode::kDeadlineExceeded;
}

bool HasNoClient(ConfigClient& config, const std::string& name_space) {
  v1::DescribeConfigRequest request;
  request.set_namespace_(name_space);
  request.set_count_clients(true);
  auto response = config.Describe(request);
  if (!response.ok()) return false;
  v1::ConfigClientCounts& counts = *response->mutable_summary()->mutable_clients();
  counts.clear_unanswered_members();  // The clients of a member that is down have moved by now.
  return counts.ByteSizeLong() == 0;
}

// With --bake, `wait` also shows that a member's counts are out of date.
bool HaveAllApplied(const v1::Rollout& rollout) {
  const bool lacks_counts = rollout.wait() == v1::ROLLOUT_WAIT_MEMBER ||
                            rollout.wait() == v1::ROLLOUT_WAIT_NO_CLIENT ||
                            rollout.wait() == v1::ROLLOUT_WAIT_NOT_APPLIED;
  return !lacks_counts && rollout.selected() > 0 && rollout.applied() == rollout.selected() &&
         rollout.undecided() == 0;
}

// The clients of a silent member are missing from a rollout's totals until they move to another member. This
// class waits for them, but only for a limited time, so that a member that is down does not stop a pipeline.
class SilentMembers {
 public:
  explicit SilentMembers(RolloutScreen& screen) : screen_(screen) {}

  // Asks all members. Returns true while clients may still be on their way from or to a member.
  bool MayHideClients(ConfigClient& config, const std::string& name_space) {
    const std::set<std::string> silent = Ask(config, name_space);
    const auto now = std::chrono::steady_clock::now();
    for (const std::string& name : silent) members_.try_emplace(name);
    bool may_hide = false;
    for (auto& [name, member] : members_) {
      if (member.is_silent != silent.contains(name)) Toggle(name, now, &member);
      may_hide = may_hide || now < member.awaited_until;
    }
    return may_hide;
  }

  void NoteUncounted() const {
    for (const auto& [name, member] : members_) {
      if (!member.is_silent && member.silences <= kSilencesAwaited) continue;
      screen_.Note(absl::StrCat(name, member.is_silent ? " still does not answer" : " answers only at times",
                                ", so some of its clients may not be counted: run cairn doctor"));
    }
  }

 private:
  struct Member {
    bool is_silent = false;
    int silences = 0;
    std::chrono::steady_clock::time_point awaited_until;
  };

  std::set<std::string> Ask(ConfigClient& config, const std::string& name_space) {
    v1::ListConfigClientsRequest request;
    request.set_namespace_(name_space);
    request.set_limit(1);
    const auto response = config.Clients(request);
    std::set<std::string> silent;
    if (response.ok()) {
      for (const auto& member : response->unanswered())
        silent.insert(absl::StrCat("member ", FormatId(member.member_id())));
      return silent;
    }
    // With a short --timeout, a silent member makes the whole call fail.
    for (const auto& [name, member] : members_) {
      if (member.is_silent) silent.insert(name);
    }
    if (!silent.empty()) return silent;
    screen_.Note(absl::StrCat("cannot ask all members: ", std::string(response.status().message())));
    return {"a member"};
  }

  void Toggle(const std::string& name, std::chrono::steady_clock::time_point now, Member* member) {
    member->is_silent = !member->is_silent;
    if (member->is_silent) ++member->silences;
    if (member->silences > kSilencesAwaited) return;
    member->awaited_until = now + (member->is_silent ? kTimeForClientsToMove : kTimeForClientsToReturn);
    if (!member->is_silent) return;
    screen_.Note(absl::StrCat(name, " does not answer: waiting about ", kTimeForClientsToMove.count(),
                              " seconds for its clients to move"));
  }

  RolloutScreen& screen_;
  std::map<std::string, Member> members_;  // Those that have been silent, by their name in notes.
};

}  // namespace

absl::StatusOr<v1::Rollout> FollowRollout(Session& session, const RolloutWatchArguments& arguments) {
  ConfigClient config(session.client());
  v1::GetRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_reveal_reasons(arguments.reveal);
  RolloutScreen screen(session);
  SilentMembers silent_members(screen);
  int64_t id = arguments.id;
  std::optional<uint32_t> step;
  int complete_looks = 0;
  int lonely_looks = 0;
  std::tuple<uint32_t, v1::RolloutWait, bool> last_wait;
  int waiting_looks = 0;
  bool away = false;
  absl::Status late = absl::DeadlineExceededError("the rollout of " + arguments.name_space +
                                                  " has not ended in time, and goes on");
  for (;; std::this_thread::sleep_for(kBetweenLooks)) {
    const auto response = config.GetRollout(request);
    if (!response.ok()) {
      if (!IsAway(response.status())) return response.status();
      if (absl::Now() >= arguments.deadline) return late;
      if (!std::exchange(away, true)) {
        screen.Note(absl::StrCat("no answer for now, going on: ", std::string(response.status().message())));
      }
      continue;
    }
    away = false;
    if (!response->has_rollout()) return NoRollout(arguments.name_space);
    const v1::Rollout& rollout = response->rollout();
    if (id == 0) id = rollout.id();
    if (rollout.id() != id) {
      return absl::AbortedError(absl::StrCat("rollout ", id, " is over, and rollout ", rollout.id(),
                                             " has begun since: watch again to follow that"));
    }
    const std::tuple wait(rollout.step(), rollout.wait(), rollout.awaits_restart());
    waiting_looks = std::exchange(last_wait, wait) == wait ? waiting_looks + 1 : 1;
    const bool is_short_wait =
        rollout.wait() != v1::ROLLOUT_WAIT_UNSPECIFIED &&
        waiting_looks <
            (rollout.wait() == v1::ROLLOUT_WAIT_MEMBER ? kLooksOfLastingCount : kLooksOfLastingWait);
    if (!arguments.is_silent) screen.Show(rollout, is_short_wait);
    complete_looks = step == rollout.step() ? complete_looks + 1 : 1;
    step = rollout.step();
    const bool awaits_restart = rollout.awaits_restart() && !is_short_wait && !arguments.until_applied;
    if (rollout.state() == v1::ROLLOUT_STATE_RUNNING && !awaits_restart) {
      if (absl::Now() >= arguments.deadline) return late;
      const bool is_lonely = rollout.wait() == v1::ROLLOUT_WAIT_NO_CLIENT &&
                             rollout.lost() + rollout.undecided() == 0 && !rollout.has_concern() &&
                             rollout.fetchers().unseen() == 0 && arguments.until_no_client &&
                             HasNoClient(config, arguments.name_space);
      lonely_looks = is_lonely ? std::min(lonely_looks + 1, complete_looks) : 0;
      if (lonely_looks >= kLooksWithoutClients) return rollout;
      if (!arguments.until_applied) continue;
      // The totals lag behind the clients, so the count of looks begins again after the wait.
      if (silent_members.MayHideClients(config, arguments.name_space)) complete_looks = 0;
      if (complete_looks < kLooksUntilOwnTotals || !HaveAllApplied(rollout)) continue;
      silent_members.NoteUncounted();
    }
    if (!arguments.is_silent) screen.Finish(rollout);
    return rollout;
  }
}

}  // namespace cairn::client
