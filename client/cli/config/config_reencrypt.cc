// config reencrypt: publishes the secrets again, so that the members encrypt them with their first key.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/large_edits.h"
#include "client/config_client.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct ReencryptArguments {
  std::string prefix, author;
};

struct Reencrypted {
  std::string name_space;
  uint64_t release = 0;
  std::string state = "failed";
  absl::Status status = {};
};

absl::StatusOr<std::vector<v1::ConfigSummary>> AllNamespaces(ConfigClient& config) {
  std::vector<v1::ConfigSummary> all;
  v1::ListConfigsRequest request;
  for (bool more = true; more;) {
    const auto response = config.List(request);
    if (!response.ok()) return response.status();
    all.insert(all.end(), response->configs().begin(), response->configs().end());
    more = response->more() && !response->configs().empty();
    if (more) request.set_after(all.back().namespace_());
  }
  return all;
}

// Leaves `result->release` at 0 if the namespace has no secret. A member makes no release of secrets that
// have the first key already.
absl::Status ReencryptOne(Session& session, const std::string& author, Reencrypted* result) {
  v1::GetReleaseRequest request;
  request.set_namespace_(result->name_space);
  const auto current = ConfigClient(session.client()).GetRelease(request);
  if (!current.ok()) return current.status();
  v1::ConfigEdit edit;
  for (const v1::ConfigItem& item : current->items()) {
    if (item.secret()) *edit.add_set() = item;
  }
  if (edit.set().empty()) return absl::OkStatus();
  PublicationArguments publication;
  publication.name_space = result->name_space;
  publication.author = author;
  publication.comment = "encrypt the secrets with the newest key";
  publication.base = result->release = current->release().number();
  const absl::StatusOr<v1::PublishResponse> published = PublishEdit(session, publication, edit);
  if (!published.ok()) return published.status();
  result->release = published->release().number();
  result->state = published->unchanged() ? "unchanged" : "published";
  return absl::OkStatus();
}

// A pinned release keeps its key. A version names all releases of a configuration as NAMESPACE@NUMBER.
void NotePins(Session& session, const std::string& child, const std::vector<Reencrypted>& results) {
  v1::GetConfigRequest request;
  request.set_namespace_(child);
  request.add_keys("-");  // Only the version is needed.
  request.set_withhold_secrets(true);
  const auto response = ConfigClient(session.client()).Get(request);
  if (!response.ok()) return;
  for (const absl::string_view release : absl::StrSplit(response->version(), ',')) {
    const auto [parent, number] = std::pair<std::string, std::string>(absl::StrSplit(release, '@'));
    const auto result = std::ranges::find(results, parent, &Reencrypted::name_space);
    if (result == results.end() || !result->status.ok() || number == absl::StrCat(result->release)) continue;
    session.Note(absl::StrCat(Printable(child), " gets release ", Printable(number), " of ",
                              Printable(parent),
                              ", which may need an old key: move the pin with cairn config parents"));
  }
}

void NoteDrafts(Session& session, const std::string& name_space) {
  ConfigClient config(session.client());
  v1::DescribeConfigRequest about;
  about.set_namespace_(name_space);
  const v1::DescribeConfigResponse described = config.Describe(about).value_or(v1::DescribeConfigResponse());
  for (const v1::ConfigDraft& draft : described.drafts()) {
    v1::GetDraftRequest request;
    request.set_namespace_(name_space);
    request.set_draft(draft.draft());
    request.set_withhold_secrets(true);
    const auto found = config.GetDraft(request);
    if (!found.ok() || std::ranges::none_of(found->edit().set(), &v1::ConfigItem::secret)) continue;
    session.Note(absl::StrCat("a draft has secrets that may need an old key: run cairn config draft rebase ",
                              Printable(name_space), " ", Printable(draft.draft())));
  }
}

void PrintReencrypted(Session& session, const std::vector<Reencrypted>& results) {
  Table table({"NAMESPACE", ">RELEASE", "STATE"});
  Json list = Json::array();
  for (const Reencrypted& result : results) {
    const std::string error(result.status.message());
    table.Add({Printable(result.name_space), result.release == 0 ? "-" : absl::StrCat(result.release),
               result.status.ok() ? result.state : absl::StrCat(result.state, ": ", Printable(error))});
    Json json = {{"namespace", result.name_space}, {"release", result.release}, {"state", result.state}};
    if (!result.status.ok()) json["error"] = BytesToJson(error);
    list.push_back(std::move(json));
  }
  if (session.json()) return session.PrintJson({{"namespaces", std::move(list)}});
  if (results.empty()) return session.Note("no configuration has a secret");
  table.Print(session.out());
}

int Reencrypt(Session& session, const ReencryptArguments& arguments) {
  ConfigClient config(session.client());
  const absl::StatusOr<std::vector<v1::ConfigSummary>> all = AllNamespaces(config);
  if (!all.ok()) return session.Fail(all.status());
  std::vector<Reencrypted> results;
  {
    Progress progress(session.progress());
    for (const v1::ConfigSummary& summary : *all) {
      const std::string& name = summary.namespace_();
      if (summary.release() == 0 || !name.starts_with(arguments.prefix)) continue;
      progress.Text("reading " + Printable(name));
      Reencrypted result{name};
      result.status = ReencryptOne(session, arguments.author, &result);
      if (result.release != 0 || !result.status.ok()) results.push_back(std::move(result));
    }
  }
  PrintReencrypted(session, results);
  for (const v1::ConfigSummary& summary : *all) {
    if (!results.empty()) NotePins(session, summary.namespace_(), results);
    if (summary.drafts() > 0 && summary.namespace_().starts_with(arguments.prefix))
      NoteDrafts(session, summary.namespace_());
  }
  const auto has_failed = [](const Reencrypted& result) { return !result.status.ok(); };
  return std::ranges::any_of(results, has_failed) ? kExitFailed : kExitOk;
}

}  // namespace

void AddConfigReencrypt(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ReencryptArguments>();
  CLI::App* command =
      config.add_subcommand("reencrypt", "Encrypt the current secrets with the members' first key");
  command->footer(
      "Publishes a release of each configuration whose secrets have another key. Needs the rights config\n"
      "publish and config reveal. Earlier releases keep their keys, and drafts keep theirs until they "
      "are\nrebased. Running it again is safe.\n\n"
      "Examples:\n"
      "  cairn config reencrypt\n"
      "  cairn config reencrypt acme/test/");
  command->add_option("prefix", arguments->prefix, "Only namespaces with this prefix");
  AddAuthor(*command, &arguments->author);
  Runs(command, action, arguments, Reencrypt);
}

}  // namespace cairn::client
