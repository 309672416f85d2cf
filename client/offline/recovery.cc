#include "client/offline/recovery.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/terminal/text.h"
#include "storage/disk/observed_time.h"

namespace cairn::client {
namespace {

using storage::Survey;

std::pair<uint64_t, uint64_t> LastOf(const Survey& survey) {
  return {survey.last_term.value(), survey.last_index.value()};
}

// The newest log: highest term of the last entry, then highest index (Raft §5.4.1). `must_start`: of those
// that cairnd still starts from, which must not be none.
size_t NewestOf(const std::vector<Survivor>& survivors, bool must_start) {
  size_t newest = survivors.size();
  for (size_t i = 0; i < survivors.size(); ++i) {
    const Survey& survey = survivors[i].survey;
    if (must_start && !survey.refused.ok()) continue;
    if (newest == survivors.size() || LastOf(survivors[newest].survey) < LastOf(survey)) newest = i;
  }
  return newest;
}

absl::Status CheckThatTheyBelongTogether(const std::vector<Survivor>& survivors) {
  for (size_t i = 0; i < survivors.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const Survivor& a = survivors[j];
      const Survivor& b = survivors[i];
      if (a.survey.identity.cluster_id != b.survey.identity.cluster_id) {
        return absl::FailedPreconditionError(
            absl::StrCat(a.directory, " and ", b.directory, " are of different clusters"));
      }
      if (a.survey.identity.member_id == b.survey.identity.member_id) {
        return absl::FailedPreconditionError(absl::StrCat(
            a.directory, " and ", b.directory, " are of the same member: give the newer one alone"));
      }
      if (a.survey.applied_index == b.survey.applied_index && a.survey.state_hash != b.survey.state_hash) {
        return absl::FailedPreconditionError(absl::StrCat(
            a.directory, " and ", b.directory, " differ in their data at log index ",
            a.survey.applied_index.value(),
            ": one is damaged. Examine both with cairn verify, then choose with recover --from"));
      }
    }
  }
  return absl::OkStatus();
}

// The stored state has all writes up to that time. Returns nothing if the member has recorded none.
std::string AfterObservedTime(const Survivor& survivor) {
  const absl::Time time =
      storage::ReadObservedTime(survivor.directory, survivor.survey.identity.incarnation_id)
          .value_or(storage::kNeverObserved);
  return time > storage::kNeverObserved
             ? absl::FormatTime(" after %Y-%m-%d %H:%M:%S UTC", time, absl::UTCTimeZone())
             : "";
}

}  // namespace

std::string NameOf(const Survivor& survivor) {
  const uint64_t id = survivor.survey.identity.member_id.value();
  for (const auto& member : survivor.survey.members) {
    if (member.member_id() == id && !member.name().empty()) return Printable(member.name());
  }
  return FormatId(id);
}

std::optional<std::string> WarningOfObserver(const Survivor& survivor) {
  const storage::Identity& identity = survivor.survey.identity;
  const auto is_observer = [&identity](const auto& member) {
    return member.member_id() == identity.member_id.value() && member.observer();
  };
  if (std::ranges::none_of(survivor.survey.members, is_observer)) return std::nullopt;
  return absl::StrCat(
      NameOf(survivor), " is an observer, so it can lack writes that were acknowledged",
      AfterObservedTime(survivor),
      ". The voters may only be cut off, and still take writes: make sure that they are stopped.");
}

std::optional<std::string> WarningOfLostLog(const Survivor& survivor) {
  const Survey& survey = survivor.survey;
  if (survey.log_loss.empty()) return std::nullopt;
  return absl::StrCat("The log of ", NameOf(survivor),
                      " is lost or damaged. Its data is whole up to log index ", survey.last_index.value(),
                      ", which includes revision ", survey.revision.value(),
                      ". Later writes that were acknowledged", AfterObservedTime(survivor),
                      " may be missing. Another member or a continuous backup may have them.");
}

absl::StatusOr<Advice> Advise(const std::vector<Survivor>& survivors) {
  if (absl::Status status = CheckThatTheyBelongTogether(survivors); !status.ok()) return status;
  Advice advice;
  // Outdated ones count too: whoever has the newest log has every entry that others know to be committed.
  advice.recommended = NewestOf(survivors, /*must_start=*/false);
  const raft::Configuration& configuration = survivors[advice.recommended].survey.configuration;
  const size_t voters = configuration.voters.size();
  const size_t needed = voters / 2 + 1;
  const auto here =
      static_cast<size_t>(std::count_if(survivors.begin(), survivors.end(), [&](const Survivor& survivor) {
        return survivor.survey.refused.ok() &&
               std::count(configuration.voters.begin(), configuration.voters.end(),
                          survivor.survey.identity.member_id) > 0;
      }));
  advice.quorum = here >= needed && !configuration.joint();
  if (advice.quorum) advice.recommended = NewestOf(survivors, /*must_start=*/true);
  const Survivor& recommended = survivors[advice.recommended];

  raft::LogIndex committed;
  for (const Survivor& survivor : survivors) {
    committed = std::max(committed, survivor.survey.hard_state.commit);
  }
  const raft::LogIndex last = recommended.survey.last_index;
  if (advice.quorum) {
    advice.statements.push_back(
        absl::StrCat("These are ", here, " of ", voters,
                     " voters, which is a majority: start them as they are, and "
                     "nothing is lost. Recovery is needed only if their peer "
                     "addresses have changed all at once, so that none finds the others."));
  } else {
    const std::optional<std::string> lost_log = WarningOfLostLog(recommended);
    advice.statements.push_back(
        lost_log.has_value()
            ? *lost_log
            : absl::StrCat("Of ", voters, " voters ", here, here == 1 ? " is" : " are", " here, and ", needed,
                           " make a majority. Writes that were acknowledged after log index ",
                           std::min(committed, last).value(),
                           " may be lost: they may be on the missing members alone."));
    if (const std::optional<std::string> warning = WarningOfObserver(recommended))
      advice.statements.push_back(*warning);
  }
  for (const Survivor& survivor : survivors) {
    if (survivor.survey.refused.ok()) continue;
    advice.statements.push_back(
        absl::StrCat(NameOf(survivor), " is not counted, it does not start",
                     advice.quorum ? "" : ", but a new cluster can be made of it all the same", ": ",
                     Printable(std::string(survivor.survey.refused.message()))));
  }
  if (last > committed) {
    advice.statements.push_back(absl::StrCat(
        "Entries ", committed.value() + 1, " to ", last.value(), " are in the log of ", NameOf(recommended),
        " and not known to be committed. They are kept: a write whose client got no answer, or an error, may "
        "turn out to have happened."));
  } else if (recommended.survey.log_loss.empty()) {
    advice.statements.push_back(
        absl::StrCat("All entries in the log of ", NameOf(recommended), " are known to be committed."));
  }
  for (const Survivor& survivor : survivors) {
    const raft::LogIndex known = survivor.survey.hard_state.commit;
    if (known <= survivor.survey.applied_index || !survivor.survey.log_loss.empty()) continue;
    advice.statements.push_back(absl::StrCat(
        NameOf(survivor), " has ", known - survivor.survey.applied_index,
        " committed entries in its log that its state on the disk lacks: the revision shown does not count "
        "them, a start applies them."));
  }
  return advice;
}

}  // namespace cairn::client
