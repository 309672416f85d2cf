#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/offline/commands.h"
#include "client/offline/plan.h"
#include "client/offline/recovery.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/held_directory.h"
#include "storage/recovery/restore.h"
#include "storage/recovery/verify.h"

namespace cairn::client {
namespace {

struct VerifyArguments {
  std::string directory;
};

struct RecoverArguments {
  std::vector<std::string> directories;
  std::string from;
  PlanArguments plan;
  bool yes = false;
};

void PrintVerified(Session& session, const std::string& directory, const storage::VerifyReport& report) {
  if (session.json()) {
    Json findings = Json::array();
    for (const storage::Finding& finding : report.findings) {
      findings.push_back(
          {{"part", finding.part}, {"what", BytesToJson(finding.what)}, {"fatal", finding.fatal}});
    }
    return session.PrintJson({{"good", report.good()},
                              {"cluster_id", FormatId(report.identity.cluster_id)},
                              {"member_id", FormatId(report.identity.member_id.value())},
                              {"log_entries", report.log_entries},
                              {"unapplied_entries", report.unapplied_entries},
                              {"events", report.events},
                              {"keys", report.keys},
                              {"leases", report.leases},
                              {"feature_level", storage::NumberOf(report.level)},
                              {"findings", std::move(findings)},
                              {"suppressed", report.suppressed}});
  }
  for (const storage::Finding& finding : report.findings) {
    session.out() << (finding.fatal ? "DAMAGED  " : "NOTE     ") << finding.part << ": "
                  << Printable(finding.what) << '\n';
  }
  if (report.suppressed > 0) session.out() << "and " << report.suppressed << " more of the same\n";
  if (!report.good()) {
    session.out() << directory << " is damaged\n"
                  << "  next: do not start it; replace the member (cairn member replace) and keep this "
                     "directory\n";
    return;
  }
  session.out() << directory << " is sound: " << report.log_entries << " log entries, " << report.events
                << " events, " << report.keys << " keys, " << report.leases << " leases\n"
                << "  feature level " << storage::NumberOf(report.level) << '\n';
  if (report.unapplied_entries > 0) {
    session.out()
        << "  " << report.unapplied_entries
        << " committed log entries are not in the state on the disk yet, and what they wrote is not "
           "counted: the next start applies them\n";
  }
}

int Verify(Session& session, const VerifyArguments& arguments) {
  absl::StatusOr<storage::VerifyReport> report;
  {
    Progress progress(session.progress());
    report = storage::VerifyDataDir(
        arguments.directory, [&](std::string_view part, uint64_t done, uint64_t total) {
          progress.Text(total == 0 ? absl::StrCat("reading ", std::string(part), ": ", done)
                                   : absl::StrCat("reading ", std::string(part), ": ", done, " of ", total));
        });
  }
  if (!report.ok()) return session.Fail(report.status());
  PrintVerified(session, arguments.directory, *report);
  return report->good() ? kExitOk : kExitNo;
}

void PrintAdvice(Session& session, const std::vector<Survivor>& survivors, const Advice& advice) {
  Table table({"DIRECTORY", "MEMBER", ">LAST TERM", ">LAST INDEX", ">COMMITTED", ">APPLIED", ">REVISION",
               "STATE HASH", ""});
  Json list = Json::array();
  for (size_t i = 0; i < survivors.size(); ++i) {
    const storage::Survey& survey = survivors[i].survey;
    table.Add({Printable(survivors[i].directory), NameOf(survivors[i]),
               absl::StrCat(survey.last_term.value()), absl::StrCat(survey.last_index.value()),
               absl::StrCat(survey.hard_state.commit.value()), absl::StrCat(survey.applied_index.value()),
               absl::StrCat(survey.revision.value()), FormatId(survey.state_hash),
               i == advice.recommended ? "recommended" : ""});
    list.push_back({{"directory", survivors[i].directory},
                    {"member_id", FormatId(survey.identity.member_id.value())},
                    {"name", NameOf(survivors[i])},
                    {"last_term", survey.last_term.value()},
                    {"last_index", survey.last_index.value()},
                    {"committed_index", survey.hard_state.commit.value()},
                    {"applied_index", survey.applied_index.value()},
                    {"revision", survey.revision.value()},
                    {"state_hash", FormatId(survey.state_hash)}});
  }
  const std::string& recommended = survivors[advice.recommended].directory;
  if (session.json()) {
    return session.PrintJson({{"recommended", recommended},
                              {"quorum", advice.quorum},
                              {"statements", advice.statements},
                              {"survivors", std::move(list)}});
  }
  table.Print(session.out());
  session.out() << '\n';
  for (const std::string& statement : advice.statements) session.out() << statement << '\n';
  if (!advice.quorum) {
    session.out() << "\nTo make a new cluster of it:\n  cairn recover --from " << recommended
                  << " --data-dir NEW_DIR --name NAME --initial-cluster NAME=PEER_URL\n";
  }
}

absl::StatusOr<std::vector<Survivor>> SurveyAll(const std::vector<HeldDirectory>& directories) {
  std::vector<Survivor> survivors;
  for (const HeldDirectory& directory : directories) {
    absl::StatusOr<storage::Survey> survey = storage::SurveyDataDir(directory.path());
    if (!survey.ok()) {
      return absl::Status(survey.status().code(),
                          absl::StrCat(directory.name(), ": ", std::string(survey.status().message())));
    }
    survivors.push_back({directory.name(), *std::move(survey)});
  }
  return survivors;
}

int CompareSurveys(Session& session, const RecoverArguments& arguments) {
  const auto survivors =
      SurveyAll(std::vector<HeldDirectory>(arguments.directories.begin(), arguments.directories.end()));
  if (!survivors.ok()) return session.Fail(survivors.status());
  const absl::StatusOr<Advice> advice = Advise(*survivors);
  if (!advice.ok()) return session.Fail(advice.status());
  PrintAdvice(session, *survivors, *advice);
  return kExitOk;
}

int MakeCluster(Session& session, const RecoverArguments& arguments) {
  const absl::StatusOr<storage::RestorePlan> plan = arguments.plan.ToPlan();
  if (!plan.ok()) return session.FailUsage(plan.status());
  // Hold it from here on, because the operator confirms this directory's data.
  const HeldDirectory from(arguments.from);
  const auto survivors = SurveyAll({from});
  if (!survivors.ok()) return session.Fail(survivors.status());
  if (const std::optional<std::string> warning = WarningOfObserver(survivors->front()))
    session.Note(*warning);
  if (const std::optional<std::string> warning = WarningOfLostLog(survivors->front())) session.Note(*warning);
  const absl::Status confirmed =
      session.Confirm(absl::StrCat("a new cluster begins from the data of ", NameOf(survivors->front()),
                                   " as of log index ", survivors->front().survey.last_index.value(),
                                   "; no member of the old cluster may ever be started again"),
                      arguments.yes);
  if (!confirmed.ok()) return session.Fail(confirmed);
  absl::StatusOr<storage::Restored> restored;
  {
    Progress progress(session.progress());
    restored = storage::RestoreSurvivor(from.path(), arguments.plan.data_dir, *plan,
                                        [&](std::string_view doing, uint64_t done, uint64_t total) {
                                          progress.Bytes(std::string(doing), done, total);
                                        });
  }
  if (!restored.ok()) return session.Fail(restored.status());
  PrintRestored(session, arguments.plan, absl::StrCat("a copy of the same ", arguments.from), *restored);
  session.Note(
      "no member of the old cluster may ever be started again: on every other machine that still exists "
      "run systemctl disable --now cairnd, and move its data directory away");
  return kExitOk;
}

int Recover(Session& session, const RecoverArguments& arguments) {
  if (arguments.from.empty()) {
    if (!arguments.directories.empty()) return CompareSurveys(session, arguments);
    return session.FailUsage(absl::InvalidArgumentError(
        "name the data directories that are left, or the one to go on from with --from"));
  }
  if (arguments.plan.data_dir.empty() || arguments.plan.name.empty()) {
    return session.FailUsage(
        absl::InvalidArgumentError("--from needs --data-dir, --name and --initial-cluster"));
  }
  return MakeCluster(session, arguments);
}

}  // namespace

void AddVerifyCommand(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<VerifyArguments>();
  CLI::App* verify = app.add_subcommand("verify", "Check every byte of a stopped member's data directory");
  verify->footer(
      "Checksums of the log, of every table and event, and that the index agrees with them. Changes nothing. "
      "Ends with 3\nwhen something is damaged.\n\n"
      "Example:\n  cairn verify /var/lib/cairn/m1.cairn");
  verify->add_option("directory", arguments->directory, "The data directory")->required();
  Runs(verify, action, arguments, Verify);
}

void AddRecoverCommand(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<RecoverArguments>();
  CLI::App* recover = app.add_subcommand("recover", "Make a new cluster of what a lost quorum left");
  recover->footer(
      "Only when a majority of the voters is gone for good. First compare the data directories of the "
      "survivors, stopped,\nor copies of them; then make a new cluster of the one that is recommended. The "
      "old directories stay as they are.\n\n"
      "Examples:\n"
      "  cairn recover m1.cairn m2.cairn\n"
      "  cairn recover --from m2.cairn --data-dir new.cairn --name n1 --initial-cluster "
      "n1=http://10.0.0.1:2380");
  CLI::Option* directories =
      recover->add_option("directories", arguments->directories, "Data directories to compare");
  recover->add_option("--from", arguments->from, "The data directory to go on from")->excludes(directories);
  arguments->plan.AddTo(*recover, /*required=*/false);
  recover->add_flag("--yes", arguments->yes, "Do not ask");
  Runs(recover, action, arguments, Recover);
}

}  // namespace cairn::client
