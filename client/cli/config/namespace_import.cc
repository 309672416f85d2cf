#include "client/cli/config/namespace_import.h"

#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/config/large_edits.h"
#include "client/cli/old_cluster.h"
#include "client/terminal/progress.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

std::vector<std::string> PathsOf(const ImportedNamespace& target) {
  std::vector<std::string> paths;
  std::set<std::string> seen;
  for (const auto& [key, path] : target.paths) {
    if (seen.insert(path).second) paths.push_back(path);
  }
  return paths;
}

// Stops at the first failure, and names its files.
absl::Status PublishNamespaces(Session& session, PublicationArguments publication,
                               ImportedNamespaces* namespaces) {
  Progress progress(session.progress());
  for (auto& [name, target] : *namespaces) {
    if (target.answer.unchanged()) continue;
    progress.Text(absl::StrCat(publication.dry_run ? "checking " : "publishing ", Printable(name)));
    publication.name_space = name;
    absl::StatusOr<v1::PublishResponse> answer = PublishEdit(session, publication, target.edit);
    if (!answer.ok()) {
      session.Note(absl::StrCat(
          "stopped at ", Printable(absl::StrJoin(PathsOf(target), ", ")), " for ", Printable(name),
          publication.dry_run ? ": nothing is published" : ": run the command again to publish the rest"));
      return answer.status();
    }
    target.answer = *std::move(answer);
  }
  return absl::OkStatus();
}

// Reads the answers of the dry runs.
absl::Status ConfirmErasedItems(Session& session, const ImportedNamespaces& namespaces,
                                const PublicationArguments& publication) {
  const auto is_blank = [](const v1::ConfigItem& item) {
    return !item.secret() && absl::StripAsciiWhitespace(item.value()).empty();
  };
  std::vector<std::string> findings;
  for (const auto& [name, target] : namespaces) {
    for (const v1::ConfigItemChange& change : target.answer.diff().items()) {
      if (change.has_after() && is_blank(change.after()) && !is_blank(change.before()))
        findings.push_back(
            absl::StrCat(Printable(target.paths.at(change.key())),
                         target.paths.at(change.key()).ends_with('/') ? Printable(change.key()) : "",
                         " is empty, and erases its item in ", Printable(name)));
    }
  }
  if (findings.empty()) return absl::OkStatus();
  if (!publication.dry_run) return session.Confirm(absl::StrJoin(findings, "; "), publication.yes);
  session.Note("warning: " + absl::StrJoin(findings, "; "));
  return absl::OkStatus();
}

void PrintImport(Session& session, const char* heading, const ImportedNamespaces& namespaces, bool dry_run) {
  Table table({"NAMESPACE", ">RELEASE", "STATE", heading});
  Json list = Json::array();
  for (const auto& [name, target] : namespaces) {
    const v1::PublishResponse& answer = target.answer;
    for (const std::string& warning : answer.warnings())
      session.Note(absl::StrCat("warning: ", Printable(name), ": ", Printable(warning)));
    const std::vector<std::string> removed(target.edit.remove().begin(), target.edit.remove().end());
    std::string files = absl::StrJoin(PathsOf(target), " ");
    if (!removed.empty()) absl::StrAppend(&files, " (removes ", absl::StrJoin(removed, " "), ")");
    table.Add({Printable(name), absl::StrCat(answer.release().number()),
               answer.unchanged() ? "unchanged"
               : dry_run          ? "would be published"
                                  : "published",
               Printable(files)});
    list.push_back({{"namespace", name},
                    {"release", answer.release().number()},
                    {"unchanged", answer.unchanged()},
                    {"files", PathsOf(target)},
                    {"removed", removed}});
  }
  if (session.json()) return session.PrintJson({{"dry_run", dry_run}, {"namespaces", std::move(list)}});
  table.Print(session.out());
}

}  // namespace

int PublishImport(Session& session, const PublicationArguments& publication, const char* heading,
                  ImportedNamespaces namespaces) {
  absl::Status status = ConfirmForce(session, publication);
  if (status.ok()) status = RefuseOldCluster(session.client());
  PublicationArguments trial = publication;
  trial.dry_run = true;
  if (status.ok()) status = PublishNamespaces(session, trial, &namespaces);
  if (status.ok()) status = ConfirmErasedItems(session, namespaces, publication);
  if (status.ok() && !publication.dry_run) status = PublishNamespaces(session, publication, &namespaces);
  if (!status.ok()) return session.Fail(status);
  PrintImport(session, heading, namespaces, publication.dry_run);
  return kExitOk;
}

}  // namespace cairn::client
