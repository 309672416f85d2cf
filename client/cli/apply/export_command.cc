// `cairn export`.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/apply/cluster_state.h"
#include "client/cli/apply/commands.h"
#include "client/cli/apply/folder_writer.h"
#include "client/cli/replace_file.h"
#include "client/cli/security/auth_client.h"
#include "client/terminal/runs.h"
#include "common/file.h"

namespace cairn::client::apply {
namespace {

struct FolderArguments {
  std::string path, name;
  std::vector<std::string> scope;
  bool rights = false;
};

bool Exists(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::exists(std::filesystem::symlink_status(path, error));
}

absl::Status AlreadyThere(const std::filesystem::path& path) {
  return absl::FailedPreconditionError(path.string() +
                                       " exists already: export into a new folder, and compare the two");
}

absl::StatusOr<std::vector<Release>> FetchReleases(Session& session, const std::vector<std::string>& scope) {
  ConfigClient config(session.client());
  const absl::StatusOr<Listing> listing = ListScope(config, scope);
  if (!listing.ok()) return listing.status();
  std::vector<std::string> names;
  for (const auto& [name, summary] : listing->configs) {
    if (summary.rolling_out())
      session.Note(name + " has a rollout, and the folder gets the release before it");
    names.push_back(name);
  }
  std::vector<Release> releases(names.size());
  absl::Status status = Counter(session, "reading the cluster").InParallel(names.size(), [&](size_t at) {
    absl::StatusOr<Release> release = FetchRelease(config, names[at], 0);
    if (!release.ok()) return release.status();
    releases[at] = std::move(*release);
    absl::StatusOr<v1::ConfigGuard> guard = FetchGuard(config, *listing, names[at]);
    if (!guard.ok()) return guard.status();
    releases[at].guard = *std::move(guard);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  std::erase_if(releases, [](const Release& release) { return release.details.number() == 0; });
  return releases;
}

absl::Status CannotWrite(const std::filesystem::path& path) {
  return absl::UnavailableError(absl::StrCat("cannot write ", path.string(), ": ", std::strerror(errno)));
}

absl::Status MakeFolderOf(const std::filesystem::path& file) {
  std::error_code error;
  std::filesystem::create_directories(file.parent_path(), error);
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot make the folder of ", file.string(), ": ", error.message()));
}

// The file is not synced.
absl::Status WriteNewFile(const std::filesystem::path& path, const std::string& text) {
  if (absl::Status made = MakeFolderOf(path); !made.ok()) return made;
  FileDescriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
  if (!file.valid()) return CannotWrite(path);
  // Some file systems report a full disk only when the file is closed.
  if (WriteAll(file.get(), text) && close(file.Release()) == 0) return absl::OkStatus();
  absl::Status status = CannotWrite(path);
  unlink(path.c_str());
  return status;
}

// cairn.yaml comes last, after one sync of all other files, so nobody can apply half of a folder.
absl::Status SaveFiles(Session& session, const std::filesystem::path& folder, const FileTexts& texts) {
  for (const auto& [path, text] : texts) {
    if (Exists(folder / path)) return AlreadyThere(folder / path);
  }
  if (absl::Status made = MakeFolderOf(folder / kFolderFile); !made.ok()) return made;
  // syncfs reports the failed writes since the descriptor was opened.
  const FileDescriptor directory(open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.valid()) return CannotWrite(folder);
  Counter counter(session, "writing", "files");
  size_t written = 0;
  for (const auto& [path, text] : texts) {
    if (path == kFolderFile) continue;
    counter.Show(++written, texts.size());
    if (absl::Status status = WriteNewFile(folder / path, text); !status.ok()) return status;
  }
  if (written > 0 && syncfs(directory.get()) != 0) return CannotWrite(folder);
  return ReplaceFile((folder / kFolderFile).string(), texts.at(kFolderFile));
}

int ExportFolder(Session& session, const FolderArguments& arguments) {
  std::error_code error;
  const std::filesystem::path folder = arguments.path;
  const std::string name = !arguments.name.empty() ? arguments.name
                                                   : (std::filesystem::absolute(folder, error) / "")
                                                         .lexically_normal()
                                                         .parent_path()
                                                         .filename()
                                                         .string();
  if (!IsFolderName(name))
    return session.FailUsage(absl::InvalidArgumentError(
        Quoted(name) + " cannot name the folder: give --name with up to 64 letters, digits or ._-"));
  for (const std::string& prefix : arguments.scope) {
    if (!IsScope(prefix))
      return session.FailUsage(absl::InvalidArgumentError(
          "--scope " + Quoted(prefix) + ": write TENANT, TENANT/ENVIRONMENT or a whole namespace"));
  }
  if (Exists(folder / kFolderFile)) return session.Fail(AlreadyThere(folder / kFolderFile));

  absl::StatusOr<std::vector<Release>> releases = std::vector<Release>();
  if (!arguments.rights || !arguments.scope.empty()) releases = FetchReleases(session, arguments.scope);
  if (!releases.ok()) return session.Fail(releases.status());
  absl::StatusOr<Rights> rights = arguments.rights ? FetchRights(session.client()) : Rights();
  if (!rights.ok()) return session.Fail(rights.status());
  rights->roles.erase(kRootName);
  rights->users.erase(kRootName);
  if (releases->empty() && rights->empty())
    return session.FailOrNo(absl::NotFoundError(
        "there is nothing to export: see cairn config list, or cairn role list for --rights"));
  std::set<std::string> scope(arguments.scope.begin(), arguments.scope.end());
  for (const Release& release : *releases) {
    const std::string& name_space = release.details.namespace_();
    if (arguments.scope.empty()) scope.insert(name_space.substr(0, name_space.find('/')));
  }

  const absl::StatusOr<FileTexts> texts = WriteFolder(name, {scope.begin(), scope.end()}, *releases, *rights);
  if (!texts.ok()) return session.Fail(texts.status());
  if (const absl::Status saved = SaveFiles(session, folder, *texts); !saved.ok()) {
    PrintError(session.err(), session.format(), saved, "");
    return kExitFailed;
  }
  const std::string file = (folder / kFolderFile).string();
  if (session.json()) {
    session.PrintJson({{"folder", name},
                       {"file", file},
                       {"namespaces", releases->size()},
                       {"roles", rights->roles.size()},
                       {"users", rights->users.size()},
                       {"quotas", rights->quotas.size()},
                       {"protections", rights->protections.size()}});
    return kExitOk;
  }
  session.out() << "wrote " << file << " with " << releases->size()
                << (releases->size() == 1 ? " namespace" : " namespaces");
  if (arguments.rights)
    session.out() << "; roles: " << rights->roles.size() << ", users: " << rights->users.size()
                  << ", quotas: " << rights->quotas.size();
  if (!rights->protections.empty()) session.out() << ", protections: " << rights->protections.size();
  session.out() << '\n';
  return kExitOk;
}

}  // namespace

void AddExportCommand(CLI::App& app, Action* action) {
  const auto arguments = std::make_shared<FolderArguments>();
  CLI::App* command =
      app.add_subcommand("export", "Write a folder for cairn apply, from what the cluster has");
  command->footer(
      "Without options, the folder gets all configurations that you may read. It gets only the names of "
      "secrets.\n"
      "No file is replaced. cairn config export writes the items of one namespace instead.\n\n"
      "Examples:\n"
      "  cairn export cluster/ --scope acme/prod\n"
      "  cairn export access/ --rights");
  command->add_option("folder", arguments->path, "The folder to write")->required();
  command->add_option("--scope", arguments->scope, "A tenant, an environment or a namespace. May be repeated")
      ->allow_extra_args(false);
  command->add_flag("--rights", arguments->rights,
                    "Roles, users, quotas and protections; configurations then only with --scope");
  command->add_option("--name", arguments->name,
                      "The folder's name in the history; its directory's name when left out");
  Runs(command, action, arguments, ExportFolder);
}

}  // namespace cairn::client::apply
