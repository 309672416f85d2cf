// config import, export.
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/consul_import.h"
#include "client/cli/config/spring_import.h"
#include "client/cli/config/stored_items.h"
#include "client/cli/old_cluster.h"
#include "client/cli/replace_file.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"
#include "common/config_files/config_documents.h"
#include "common/config_files/import_export.h"
#include "common/config_files/secret_comments.h"

namespace cairn::client {
namespace {

constexpr size_t kFileBytes = 32 << 20;  // more than any release can hold

absl::StatusOr<FileFormat> ChosenFormat(const std::string& named, const std::string& path) {
  const std::optional<FileFormat> format = named.empty() ? FileFormatOf(path) : ParseFileFormat(named);
  if (format.has_value()) return *format;
  return absl::InvalidArgumentError(absl::StrCat("how ", path == "-" ? "standard input" : path,
                                                 " is written cannot be told from its name: say --format ",
                                                 absl::StrJoin(FileFormatNames(), "|")));
}

void AddFormat(CLI::App& command, std::string* format) {
  command.add_option("--format", *format, "How the file is written; by the ending of its name when left out")
      ->check(CLI::IsMember(FileFormatNames()));
}

// --- import ---

struct ImportArguments {
  EditArguments edit;
  std::string file, format, prefix;
  std::optional<std::string> profile;
  std::vector<std::string> search_paths, secret_patterns;
  std::optional<std::string> keys;
  ConsulLayout layout;
  bool replace = false;
};

// The items, and how they were written.
struct ReadItems {
  ConfigItems items;
  FileFormat format;
  std::set<std::string> secret_keys;
};

int ImportItems(Session& session, const ImportArguments& arguments, const ReadItems& read) {
  const PublicationArguments& publication = arguments.edit.publication;
  const ConfigItems& wanted = read.items;
  ConfigClient config(session.client());
  const std::string& draft = arguments.edit.draft;
  const absl::StatusOr<StoredItems> known = ReadEditTarget(config, arguments.edit);
  if (!known.ok()) return session.Fail(known.status());
  const absl::StatusOr<StoredItems> effective =
      ReadEffective(config, publication.name_space, {}, /*reveal=*/false);
  if (!effective.ok()) return session.Fail(effective.status());
  const absl::StatusOr<ImportPlan> plan = PlanImportOf(
      wanted, known->items, effective->items,
      {read.format, arguments.prefix, arguments.replace, arguments.secret_patterns, read.secret_keys});
  if (!plan.ok()) return session.FailUsage(plan.status());
  if (!plan->blank_secrets.empty()) {
    session.Note(absl::StrCat("a secret needs a value, so the import leaves these keys alone: ",
                              Printable(absl::StrJoin(plan->blank_secrets, " "))));
  }
  const v1::ConfigEdit& edit = plan->edit;
  // A draft is made all the same, as by `set`: who publishes it next names it.
  if (draft.empty() && edit.set().empty() && edit.remove().empty()) {
    return PrintUnchanged(session, *known,
                          absl::StrCat("nothing to import: all ", wanted.size(), " items are so already"),
                          publication.dry_run);
  }
  if (wanted.empty() && !edit.remove().empty() && !publication.dry_run) {
    // As when what should have written it has failed.
    const absl::Status confirmed = session.Confirm(
        absl::StrCat("the file has no items: ", edit.remove().size(), " will be removed"), publication.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
  }
  return ApplyEdit(session, arguments.edit, *known, edit);
}

int ImportKeys(Session& session, const ImportArguments& arguments, const std::string& prefix) {
  const EditArguments& edit = arguments.edit;
  const bool is_tenant = edit.publication.name_space.find('/') == std::string::npos;
  if (is_tenant && (!arguments.prefix.empty() || !edit.draft.empty() || edit.publication.base.has_value())) {
    return session.FailUsage(
        absl::InvalidArgumentError("a tenant's keys give several releases: leave out --prefix, --draft and "
                                   "--base, or name a whole namespace"));
  }
  ConsulLayout layout = arguments.layout;
  if (layout.profile_separator.empty())
    return session.FailUsage(absl::InvalidArgumentError("--profile-separator is empty"));
  layout.profiles = absl::StrSplit(arguments.profile.value_or(""), ',', absl::SkipEmpty());
  if (!is_tenant && !layout.profiles.empty())
    return session.FailUsage(
        absl::InvalidArgumentError("one folder of keys has no profiles: leave out --profile"));
  layout.prefix = prefix.empty() || prefix.ends_with('/') ? prefix : prefix + '/';
  const bool reads_cluster = arguments.file.empty();
  const absl::StatusOr<KeyValues> keys = reads_cluster
                                             ? ReadKeysOfCluster(session, layout.prefix)
                                             : ReadKeysOfExport(session, arguments.file, layout.prefix);
  if (!keys.ok()) return reads_cluster ? session.Fail(keys.status()) : session.FailUsage(keys.status());
  const absl::StatusOr<ConsulPlan> plan =
      is_tenant ? PlanConsulKeys(*keys, layout) : PlanConsulFolder(*keys, layout);
  if (!plan.ok()) return session.FailUsage(plan.status());
  for (const std::string& warning : plan->warnings) session.Note("warning: " + Printable(warning));
  if (is_tenant)
    return ImportConsulPlan(session, edit.publication, *plan, arguments.replace, arguments.secret_patterns);
  const ConsulItems& folder = plan->namespaces.begin()->second;
  return ImportItems(session, arguments, {folder.items, FileFormat::kProperties, {}});
}

int ImportFolder(Session& session, const ImportArguments& arguments) {
  const EditArguments& edit = arguments.edit;
  if (!arguments.format.empty() || !arguments.prefix.empty() || !edit.draft.empty() ||
      edit.publication.base.has_value()) {
    return session.FailUsage(absl::InvalidArgumentError(
        "a folder gives several releases: leave out --format, --prefix, --draft and --base"));
  }
  SpringFolderOptions options{.search_paths = arguments.search_paths};
  if (arguments.profile.has_value())
    options.profiles = std::vector<std::string>(absl::StrSplit(*arguments.profile, ',', absl::SkipEmpty()));
  return ImportSpringFolder(session, edit.publication, arguments.file, options, arguments.replace,
                            arguments.secret_patterns);
}

int Import(Session& session, const ImportArguments& arguments) {
  if (!arguments.secret_patterns.empty()) {
    if (absl::Status old = RefuseOldCluster(session.client()); !old.ok()) return session.Fail(old);
  }
  if (arguments.keys.has_value()) return ImportKeys(session, arguments, *arguments.keys);
  if (arguments.file.empty())
    return session.FailUsage(absl::InvalidArgumentError("name a file or a folder, or pass --keys"));
  std::error_code error;
  if (arguments.file != "-" && std::filesystem::is_directory(arguments.file, error))
    return ImportFolder(session, arguments);
  if (!arguments.search_paths.empty())
    return session.FailUsage(
        absl::InvalidArgumentError("--search-paths needs a folder: leave it out for a file"));
  const absl::StatusOr<FileFormat> format = ChosenFormat(arguments.format, arguments.file);
  if (!format.ok()) {
    return session.FailUsage(absl::InvalidArgumentError(
        absl::StrCat(format.status().message(),
                     ". To store a whole file as one item, such as TOML, run: cairn config set "
                     "NAMESPACE KEY --file FILE")));
  }
  const absl::StatusOr<std::string> text = ReadInput(session, arguments.file, kFileBytes);
  if (!text.ok()) return session.FailUsage(text.status());
  absl::StatusOr<ConfigItems> read =
      arguments.profile.has_value() ? ReadProfiles(*text, *format, absl::StrSplit(*arguments.profile, ','))
                                    : ReadDocument(*text, *format);
  if (!read.ok()) {
    return session.FailUsage(
        absl::InvalidArgumentError(absl::StrCat(arguments.file == "-" ? "standard input" : arguments.file,
                                                ": ", std::string(read.status().message()))));
  }
  return ImportItems(session, arguments, {*std::move(read), *format, KeysInSecretComments(*text)});
}

void AddKeysOfImport(CLI::App& command, ImportArguments* arguments) {
  CLI::Option* keys = command.add_option("--keys", arguments->keys, "Import the keys with this prefix")
                          ->type_name("PREFIX")
                          ->excludes("--format", "--search-paths");
  ConsulLayout& layout = arguments->layout;
  command
      .add_option("--layout", layout.format,
                  "For keys: Spring's format. Without it, both key-value and files count")
      ->check(CLI::IsMember(kConsulFormats))
      ->needs(keys);
  command
      .add_option("--profile-separator", layout.profile_separator,
                  "For keys: what stands between an application and its profile")
      ->capture_default_str()
      ->needs(keys);
  command.add_option("--data-key", layout.data_key, "For keys: the one with the document")
      ->capture_default_str()
      ->needs(keys);
  command
      .add_option("--default-context", layout.default_context,
                  "For keys: the name that all applications share")
      ->capture_default_str()
      ->needs(keys);
}

void AddImport(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ImportArguments>();
  CLI::App* command = config.add_subcommand(
      "import", "Publish the items of a YAML, JSON, properties or .env file, as one release");
  command->footer(
      "Nested documents are laid flat: db: {host: x} is the item db.host. Strings become text; numbers, "
      "booleans\n"
      "and lists JSON; null hides what parents have. Published only on top of what it was compared with.\n\n"
      "With a tenant and the folder of a Spring Config Server, it publishes each file whole, in the\n"
      "namespace of its application and profile. --secret then matches keys such as application.yml.\n\n"
      "With a tenant and --keys, it reads the keys of Spring Cloud Consul Config, from the cluster or from "
      "a\n"
      "file of consul kv export. With a whole namespace, the prefix is one application's folder.\n\n"
      "Examples:\n"
      "  cairn config import acme config-repo/ --dry-run\n"
      "  cairn config import acme --keys config/ --dry-run\n"
      "  consul kv export config/ | cairn config import acme - --keys config/ --layout yaml\n"
      "  cairn config import acme/prod/shop shop.yaml --dry-run\n"
      "  cairn config import acme/prod/shop shop.yaml -m 'from the old system'\n"
      "  cairn config import acme/prod/shop db.properties --prefix db. --replace\n"
      "  cairn config import acme/prod/shop application.yml --profile prod\n"
      "  cairn config import acme/prod/shop shop.json --draft next\n"
      "  cairn config import acme/prod/shop shop.env --secret '*password*' --secret '*_token'\n"
      "  ssh old cat .env | cairn config import acme/prod/shop - --format env");
  AddConfigNamespace(*command, &arguments->edit.publication.name_space);
  command->add_option("file", arguments->file, "The file or folder; - is standard input");
  AddFormat(*command, &arguments->format);
  command->add_option("--prefix", arguments->prefix, "Put before each key");
  command->add_option("--profile", arguments->profile,
                      "Merge the documents that Spring Boot reads for this profile, or for several with "
                      "commas. For a folder or keys: all profiles that their names end with");
  command
      ->add_option("--search-paths", arguments->search_paths,
                   "For a folder: the Config Server's search paths, such as '{application}'")
      ->delimiter(',')
      ->allow_extra_args(false);
  AddKeysOfImport(*command, arguments.get());
  command->add_flag("--replace", arguments->replace,
                    "Also remove the items (with the prefix) that are not in the file, except secrets");
  command
      ->add_option(
          "--secret", arguments->secret_patterns,
          "Store the items whose keys match as secrets; * is any text, and case is ignored. May be repeated")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  AddEdit(*command, &arguments->edit);
  Runs(command, action, arguments, Import);
}

// --- export ---

struct ExportArguments {
  std::string name_space, file, format, prefix;
  uint64_t release = 0;
  ConfigClientArguments client;
  bool effective = false, env_names = false, reveal = false, without_secrets = false, yes = false;
};

int PrintExported(Session& session, const ExportArguments& arguments, uint64_t release,
                  const std::string& format, const std::string& content, FileReaders readers) {
  const bool to_file = !arguments.file.empty() && arguments.file != "-";
  if (to_file) {
    if (access(arguments.file.c_str(), F_OK) == 0) {
      const absl::Status confirmed =
          session.Confirm(absl::StrCat(arguments.file, " exists and will be replaced"), arguments.yes);
      if (!confirmed.ok()) return session.Fail(confirmed);
    }
    if (absl::Status written = ReplaceFile(arguments.file, content, readers); !written.ok())
      return session.Fail(written);
  }
  if (session.json()) {
    Json json = {{"namespace", arguments.name_space}, {"release", release}, {"format", format}};
    if (to_file) {
      json["file"] = arguments.file;
    } else {
      json["content"] = BytesToJson(content);
    }
    session.PrintJson(json);
  } else if (!to_file) {
    session.out() << content;
  } else {
    session.out() << "wrote release " << release << " of " << Printable(arguments.name_space) << " to "
                  << arguments.file << '\n';
  }
  return kExitOk;
}

int Export(Session& session, const ExportArguments& arguments) {
  const bool to_file = !arguments.file.empty() && arguments.file != "-";
  const std::string named = arguments.format.empty() && !to_file ? "yaml" : arguments.format;
  const absl::StatusOr<FileFormat> format = ChosenFormat(named, arguments.file);
  if (!format.ok()) return session.FailUsage(format.status());
  std::error_code error;
  if (to_file && std::filesystem::is_directory(arguments.file, error)) {
    return session.FailUsage(
        absl::InvalidArgumentError(absl::StrCat(arguments.file, " is a directory: name a file in it")));
  }
  const absl::StatusOr<v1::ConfigClientIdentity> client = arguments.client.Parse();
  if (!client.ok()) return session.FailUsage(client.status());
  ConfigClient config(session.client());
  absl::StatusOr<StoredItems> known =
      arguments.effective ? ReadEffective(config, arguments.name_space, *client, arguments.reveal)
                          : ReadRelease(config, arguments.name_space, arguments.release, arguments.reveal);
  if (!known.ok()) return session.FailOrNo(known.status());
  if (known->release == 0) return session.FailOrNo(NoSuchConfiguration(arguments.name_space));
  const absl::StatusOr<ExportedFile> file = ExportItems(
      known->items,
      {*format, arguments.prefix, arguments.env_names, arguments.without_secrets, /*lists_documents=*/true});
  if (absl::IsFailedPrecondition(file.status())) return session.Fail(file.status());
  if (!file.ok()) return session.FailUsage(file.status());
  if (!file->hidden.empty()) {
    session.Note(absl::StrCat("without what is hidden, which this format cannot say: ",
                              Printable(absl::StrJoin(file->hidden, " "))));
  }
  if (!file->withheld.empty()) {
    session.Note(absl::StrCat("these secrets are left out: ", Printable(absl::StrJoin(file->withheld, " "))));
  }
  if (!file->documents.empty()) {
    session.Note(absl::StrCat(
        "the file lacks the formats of these items, so a namespace without them imports them as text: ",
        Printable(absl::StrJoin(file->documents, " ")), ". cairn config copy and cairn export keep formats"));
  }
  const auto names = FileFormatNames();
  return PrintExported(session, arguments, known->release, names[static_cast<size_t>(*format)], file->content,
                       file->has_secrets ? FileReaders::kOwner : FileReaders::kAsBefore);
}

void AddExport(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ExportArguments>();
  CLI::App* command = config.add_subcommand(
      "export", "Write the items of a release as YAML, JSON, properties or a .env file");
  command->footer(
      "What is exported can be imported again. Without a file it is printed, as YAML unless --format says "
      "otherwise.\n\n"
      "Examples:\n"
      "  cairn config export acme/prod/shop\n"
      "  cairn config export acme/prod/shop shop.json --release 3\n"
      "  cairn config export acme/prod/shop db.properties --prefix db.\n"
      "  cairn config export acme/prod/shop --format env --env-names --effective --reveal > .env");
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_option("file", arguments->file, "The file to write; standard output when left out");
  AddFormat(*command, &arguments->format);
  command->add_option("--prefix", arguments->prefix, "Only keys with this prefix, which is left off");
  CLI::Option* release =
      command->add_option("--release", arguments->release, "That release; the current one when left out")
          ->check(IsPositive());
  command
      ->add_flag("--effective", arguments->effective,
                 "What a client gets: also what comes from parents and rollouts")
      ->excludes(release);
  arguments->client.AddTo(*command);
  for (const char* option : {"--id", "--label", "--zone"}) command->get_option(option)->needs("--effective");
  command->add_flag("--env-names", arguments->env_names, "Keys as variables are called: db.host as DB_HOST");
  AddReveal(*command, &arguments->reveal);
  command->add_flag("--without-secrets", arguments->without_secrets, "Leave the secrets out of the file")
      ->excludes("--reveal");
  AddYes(*command, &arguments->yes);
  Runs(command, action, arguments, Export);
}

}  // namespace

void AddConfigFiles(CLI::App& config, Action* action) {
  AddImport(config, action);
  AddExport(config, action);
}

}  // namespace cairn::client
