// config reencrypt: publishes the secrets again, so that the members encrypt them with their first key.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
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

absl::StatusOr<std::vector<std::string>> ReleasedNamespaces(ConfigClient& config, const std::string& prefix) {
  std::vector<std::string> names;
  v1::ListConfigsRequest request;
  request.set_prefix(prefix);
  for (bool more = true; more;) {
    const auto response = config.List(request);
    if (!response.ok()) return response.status();
    for (const v1::ConfigSummary& summary : response->configs()) {
      if (summary.release() != 0) names.push_back(summary.namespace_());
      request.set_after(summary.namespace_());
    }
    more = response->more() && !response->configs().empty();
  }
  return names;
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

// A pinned release keeps the key that it was published with.
void NotePinsOf(Session& session, const std::string& name_space) {
  ConfigClient config(session.client());
  const auto describe = [&config](const std::string& name) {
    v1::DescribeConfigRequest request;
    request.set_namespace_(name);
    return config.Describe(request).value_or(v1::DescribeConfigResponse());
  };
  const v1::DescribeConfigResponse parent = describe(name_space);
  for (const std::string& child : parent.children()) {
    const v1::ConfigRelease release = describe(child).current();
    for (const v1::ConfigParent& pin : release.parents()) {
      if (pin.namespace_() != name_space || pin.release() == 0 || pin.release() == parent.current().number())
        continue;
      session.Note(absl::StrCat(Printable(child), " pins release ", pin.release(), " of ",
                                Printable(name_space),
                                ", which may need an old key: move the pin with cairn config parents"));
    }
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
  const absl::StatusOr<std::vector<std::string>> names = ReleasedNamespaces(config, arguments.prefix);
  if (!names.ok()) return session.Fail(names.status());
  std::vector<Reencrypted> results;
  {
    Progress progress(session.progress());
    for (const std::string& name : *names) {
      progress.Text("reading " + Printable(name));
      Reencrypted result{name};
      result.status = ReencryptOne(session, arguments.author, &result);
      if (result.release != 0 || !result.status.ok()) results.push_back(std::move(result));
    }
  }
  PrintReencrypted(session, results);
  for (const Reencrypted& result : results) NotePinsOf(session, result.name_space);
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
