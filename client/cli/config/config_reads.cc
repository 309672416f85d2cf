// config get, list, describe, history, diff, clients.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/environments.h"
#include "client/cli/config/followers.h"
#include "client/cli/config/guard_text.h"
#include "client/cli/config/protection_text.h"
#include "client/cli/config/stored_items.h"
#include "client/cli/positional_list.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// --- get ---

struct ConfigGetArguments {
  std::string name_space;
  std::vector<std::string> keys;
  std::string prefix, max_age;
  ConfigClientArguments client;
  uint64_t release = 0;
  bool own = false, value_only = false, raw = false, stale = false, reveal = false;
};

bool IsAsked(const ConfigGetArguments& arguments, const v1::ConfigItem& item) {
  const bool named = arguments.keys.empty() || std::find(arguments.keys.begin(), arguments.keys.end(),
                                                         item.key()) != arguments.keys.end();
  return named && item.key().compare(0, arguments.prefix.size(), arguments.prefix) == 0;
}

int PrintGot(Session& session, const ConfigGetArguments& arguments, Json json,
             const std::vector<v1::ConfigItem>& items) {
  if (session.json()) {
    json["items"] = ConfigListToJson(items);
    session.PrintJson(json);
  } else if (arguments.value_only || arguments.raw) {
    // A script must not take a mask for the password.
    if (const auto secret = std::ranges::find_if(items, &v1::ConfigItem::withheld); secret != items.end()) {
      return session.Fail(absl::FailedPreconditionError(
          absl::StrCat(Printable(secret->key()), " is a secret: add --reveal to print its value")));
    }
    for (const v1::ConfigItem& item : items) session.out() << item.value() << (arguments.raw ? "" : "\n");
  } else if (!items.empty()) {
    PrintItems(session.out(), items);
  }
  std::set<std::string> missing(arguments.keys.begin(), arguments.keys.end());
  for (const v1::ConfigItem& item : items) missing.erase(item.key());
  if (!missing.empty() && !session.json() && json["release"] != 0) {
    session.Note(absl::StrCat("there is no item ", Printable(absl::StrJoin(missing, ", ")),
                              ": cairn config get ", Printable(arguments.name_space), " lists the items"));
  }
  return missing.empty() && !items.empty() ? kExitOk : kExitNo;
}

// The release's own items, hidden ones too.
int GetOwn(Session& session, const ConfigGetArguments& arguments, const v1::ReadOptions& read) {
  v1::GetReleaseRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_number(arguments.release);
  request.set_withhold_secrets(!arguments.reveal);
  *request.mutable_read() = read;
  const auto response = ConfigClient(session.client()).GetRelease(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  std::vector<v1::ConfigItem> items;
  for (const v1::ConfigItem& item : response->items()) {
    if (IsAsked(arguments, item)) items.push_back(item);
  }
  if (!session.json() && !arguments.value_only && arguments.keys.empty()) {
    PrintRelease(session.out(), response->release());
    session.out() << '\n';
  }
  return PrintGot(session, arguments,
                  {{"header", ToJson(response->header())}, {"release", ToJson(response->release())}}, items);
}

int GetConfig(Session& session, const ConfigGetArguments& arguments) {
  if (arguments.raw && (arguments.keys.size() != 1 || session.json()))
    return session.FailUsage(
        absl::InvalidArgumentError("--raw prints one value: name one key, and leave out -o json"));
  v1::ReadOptions read;
  read.set_stale(arguments.stale || !arguments.max_age.empty());
  if (!arguments.max_age.empty()) {
    const absl::StatusOr<absl::Duration> age = ParseTimeout(arguments.max_age);
    if (!age.ok()) return session.FailUsage(age.status());
    read.set_max_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(*age)));
  }
  if (arguments.own || arguments.release != 0) return GetOwn(session, arguments, read);
  v1::GetConfigRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_prefix(arguments.prefix);
  request.set_withhold_secrets(!arguments.reveal);
  absl::StatusOr<v1::ConfigClientIdentity> client = arguments.client.Parse();
  if (!client.ok()) return session.FailUsage(client.status());
  *request.mutable_client() = *std::move(client);
  for (const std::string& key : arguments.keys) request.add_keys(key);
  *request.mutable_read() = read;
  const auto response = ConfigClient(session.client()).Get(request);
  if (!response.ok()) return session.Fail(response.status());
  if (!session.json()) {
    session.NoteAge(response->header().age_ms());
    if (response->release() == 0) {
      session.Note(absl::StrCat("there is no configuration ", Printable(arguments.name_space),
                                ": publish its first release (cairn config set), or see cairn config list"));
    }
  }
  return PrintGot(session, arguments,
                  {{"header", ToJson(response->header())},
                   {"namespace", arguments.name_space},
                   {"release", response->release()},
                   {"version", response->version()},
                   {"changed_revision", response->changed_revision()}},
                  {response->items().begin(), response->items().end()});
}

void AddConfigGet(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ConfigGetArguments>();
  CLI::App* command = config.add_subcommand("get", "Show a configuration as a client has it");
  command->footer(
      "Items of parents are shown with where they come from. Ends with 3 when a key is not there.\n\n"
      "Examples:\n"
      "  cairn config get acme/prod/shop\n"
      "  cairn config get acme/prod/shop port --value-only\n"
      "  cairn config get acme/prod/shop --prefix db.\n"
      "  cairn config get acme/prod/shop db.password --reveal --value-only\n"
      "  cairn config get acme/prod/shop tls.key --reveal --raw > tls.key\n"
      "  cairn config get acme/prod/shop --id web-1 --label canary=yes      what a rollout gives that "
      "client\n"
      "  cairn config get acme/prod/shop --release 3                        one release, with what it hides");
  AddConfigNamespace(*command, &arguments->name_space);
  AddPositionalList(*command, "key", &arguments->keys, "Only these keys");
  command->add_option("--prefix", arguments->prefix, "Only keys with this prefix");
  arguments->client.AddTo(*command);
  CLI::Option* release =
      command
          ->add_option("--release", arguments->release, "The items of this release itself, without parents")
          ->check(IsPositive());
  CLI::Option* own =
      command->add_flag("--own", arguments->own, "The items of the current release itself, without parents");
  for (const char* option :
       {"--id", "--label", "--zone"}) {  // what a release has is the same for all clients
    command->get_option(option)->excludes(release)->excludes(own);
  }
  command->add_flag("--value-only", arguments->value_only, "Print values, nothing else");
  command->add_flag("--raw", arguments->raw, "Print one value byte for byte, without adding a line end")
      ->excludes("--value-only");
  AddReveal(*command, &arguments->reveal);
  command->add_flag("--stale", arguments->stale, "Also answer without a quorum: it may be old");
  command->add_option("--max-age", arguments->max_age, "Stale, but by no more than this, as in 10s");
  Runs(command, action, arguments, GetConfig);
}

// --- list ---

struct ConfigListArguments {
  std::string prefix, search;
  bool reveal = false;
};

std::string ClientsCell(const v1::ConfigClientCounts& clients) {
  std::string text = CountsText(clients);
  if (!clients.rejections().empty() && !clients.rejections(0).reason().empty())
    absl::StrAppend(&text, ": ", Cell(clients.rejections(0).reason()));
  return text.empty() ? "-" : text;
}

void NoteUnanswered(Session& session, uint32_t members) {
  if (members == 0) return;
  session.Note(absl::StrCat("the clients of ", members, members == 1 ? " member" : " members",
                            " are not counted: cairn config clients says why"));
}

int ListConfigs(Session& session, const ConfigListArguments& arguments) {
  ConfigClient config(session.client());
  v1::ListConfigsRequest request;
  request.set_prefix(arguments.prefix);
  request.set_search(arguments.search);
  request.set_count_clients(true);
  request.set_reveal_reasons(arguments.reveal);
  Table table({"NAMESPACE", ">RELEASE", ">ITEMS", ">SIZE", "ROLLOUT", ">DRAFTS", "CLIENTS"});
  uint32_t unanswered = 0;
  Json configs = Json::array();
  v1::ConfigHeader header;
  for (bool more = true; more;) {
    const auto response = config.List(request);
    if (!response.ok()) return session.Fail(response.status());
    header = response->header();
    for (const v1::ConfigSummary& each : response->configs()) {
      request.set_after(each.namespace_());
      table.Add({Printable(each.namespace_()), each.release() == 0 ? "-" : absl::StrCat(each.release()),
                 absl::StrCat(each.items()), FormatBytes(static_cast<int64_t>(each.bytes())),
                 each.rolling_out() ? "under way" : "-", absl::StrCat(each.drafts()),
                 ClientsCell(each.clients())});
      unanswered = std::max(unanswered, each.clients().unanswered_members());
      configs.push_back(ToJson(each));
    }
    more = response->more() && !response->configs().empty();
  }
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"configs", std::move(configs)}});
  } else {
    table.Print(session.out());
    NoteUnanswered(session, unanswered);
  }
  return kExitOk;
}

void AddConfigList(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ConfigListArguments>();
  CLI::App* command = config.add_subcommand("list", "Show which configurations there are");
  command->footer(
      "Examples:\n"
      "  cairn config list\n"
      "  cairn config list acme/prod/\n"
      "  cairn config list --search shop");
  command->add_option("prefix", arguments->prefix, "Only namespaces with this prefix");
  command->add_option("--search", arguments->search, "Only namespaces that contain this text, in any case");
  AddRevealReasons(*command, &arguments->reveal);
  Runs(command, action, arguments, ListConfigs);
}

// --- describe ---

struct NamespaceArguments {
  std::string name_space;
  bool reveal = false;
};

std::string RetentionText(const v1::ConfigRetention& retention) {
  return absl::StrCat(
      retention.releases(), " releases",
      retention.max_age_s() == 0
          ? ", of any age"
          : absl::StrCat(", up to ", absl::FormatDuration(absl::Seconds(retention.max_age_s()))));
}

int Describe(Session& session, const NamespaceArguments& arguments) {
  v1::DescribeConfigRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_count_clients(true);
  request.set_reveal_reasons(arguments.reveal);
  const auto response = ConfigClient(session.client()).Describe(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    Json json = {{"header", ToJson(response->header())}, {"summary", ToJson(response->summary())}};
    if (response->has_current()) json["current"] = ToJson(response->current());
    json["newest"] = response->newest();
    json["oldest"] = response->oldest();
    json["drafts"] = ConfigListToJson(response->drafts());
    json["retention"] = ToJson(response->retention());
    if (response->has_rollout()) json["rollout"] = ToJson(response->rollout());
    json["children"] = std::vector<std::string>(response->children().begin(), response->children().end());
    if (response->has_guard()) json["guard"] = ToJson(response->guard());
    if (response->has_demands()) json["demands"] = ToJson(response->demands());
    session.PrintJson(json);
    return kExitOk;
  }
  std::ostream& out = session.out();
  if (response->has_current()) {
    PrintRelease(out, response->current());
  } else {
    out << Printable(arguments.name_space) << " has no release yet\n";
  }
  if (response->summary().has_clients()) {
    const v1::ConfigClientCounts& clients = response->summary().clients();
    const std::string counts = CountsText(clients);
    out << "clients    " << (counts.empty() ? "none" : counts) << '\n';
    for (const v1::ConfigRejection& rejection : clients.rejections())
      out << "rejected   by " << Printable(RejectionText(arguments.name_space, rejection)) << '\n';
    NoteUnanswered(session, clients.unanswered_members());
  }
  if (response->newest() != 0) {
    out << "kept       releases " << response->oldest() << " to " << response->newest() << " ("
        << RetentionText(response->retention()) << ")\n";
  }
  if (response->has_guard()) out << "guard      " << GuardText(response->guard()) << '\n';
  if (response->has_demands()) out << "protected  " << DemandsText(response->demands()) << '\n';
  if (!response->children().empty()) {
    out << "children   " << Printable(absl::StrJoin(response->children(), " ")) << '\n';
  }
  for (const v1::ConfigDraft& draft : response->drafts()) {
    out << "draft      " << Printable(draft.draft()) << ", " << draft.edits()
        << " items changed, on top of release " << draft.base() << ", by "
        << (draft.author().empty() ? "-" : Printable(draft.author()))
        << (draft.has_rejection() ? "; " + RejectionText(draft) : "") << '\n';
  }
  if (response->has_rollout()) {
    out << '\n';
    PrintRollout(out, response->rollout());
  }
  return kExitOk;
}

void AddDescribe(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<NamespaceArguments>();
  CLI::App* command = config.add_subcommand(
      "describe", "Show what is known of a namespace: release, clients, drafts, rollout, retention");
  command->footer("Example:\n  cairn config describe acme/prod/shop");
  AddConfigNamespace(*command, &arguments->name_space);
  AddRevealReasons(*command, &arguments->reveal);
  Runs(command, action, arguments, Describe);
}

// --- history ---

struct HistoryArguments {
  std::string name_space;
  uint32_t limit = 20;
  uint64_t before = 0;
};

int History(Session& session, const HistoryArguments& arguments) {
  v1::HistoryRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_limit(arguments.limit);
  request.set_before(arguments.before);
  const auto response = ConfigClient(session.client()).History(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())},
                       {"releases", ConfigListToJson(response->releases())},
                       {"more", response->more()}});
    return kExitOk;
  }
  Table table({">RELEASE", "STATE", "PUBLISHED", "AUTHOR", ">ITEMS", ">SIZE", "COMMENT"});
  for (const v1::ConfigRelease& each : response->releases()) {
    std::string comment = each.comment();
    if (each.restored() != 0) {
      absl::StrAppend(&comment, comment.empty() ? "" : " ", "(restored release ", each.restored(), ")");
    }
    if (each.forced()) absl::StrAppend(&comment, comment.empty() ? "" : " ", "(forced)");
    if (each.undo()) absl::StrAppend(&comment, comment.empty() ? "" : " ", "(undo)");
    // It comes first, because a long cell is cut.
    if (each.has_emergency())
      comment = absl::StrCat("(emergency: ", each.emergency(), ")", comment.empty() ? "" : " ", comment);
    table.Add({absl::StrCat(each.number()), StateName(each.state()), TimeText(each.time_ms()),
               each.author().empty() ? "-" : Printable(EditorsAndAuthorText(each)),
               absl::StrCat(each.items()), FormatBytes(static_cast<int64_t>(each.bytes())),
               comment.empty() ? "-" : Cell(comment)});
  }
  table.Print(session.out());
  if (response->more() && !response->releases().empty()) {
    session.Note(absl::StrCat("there are older ones: --before ", response->releases().rbegin()->number()));
  }
  return kExitOk;
}

void AddHistory(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<HistoryArguments>();
  CLI::App* command = config.add_subcommand("history", "Show the releases of a namespace, newest first");
  command->footer(
      "Times are in UTC. The author is the user who was logged in, with the client's --author in brackets.\n"
      "Without a login, the author is that text alone, and nobody has checked it.\n\n"
      "Examples:\n"
      "  cairn config history acme/prod/shop\n"
      "  cairn -o json config history acme/prod/shop --limit 1 | jq '.releases[0].number'");
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_option("--limit", arguments->limit, "Show at most this many")
      ->check(CLI::Range(1, 1'000))
      ->capture_default_str();
  command->add_option("--before", arguments->before, "Only those before this release");
  Runs(command, action, arguments, History);
}

// --- diff ---

struct DiffArguments {
  std::string name_space, draft;
  std::optional<std::string> other;
  std::optional<uint64_t> from, to;
  bool effective = false, reveal = false;
};

int Diff(Session& session, const DiffArguments& arguments) {
  if (arguments.other.has_value()) {
    return CompareNamespaces(session, {.first = arguments.name_space,
                                       .second = *arguments.other,
                                       .effective = arguments.effective,
                                       .reveal = arguments.reveal});
  }
  ConfigClient config(session.client());
  v1::DiffReleasesRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_withhold_secrets(!arguments.reveal);
  if (arguments.from.has_value()) {
    request.set_from(*arguments.from);
    request.set_to(arguments.to.value_or(0));
  } else if (arguments.draft.empty()) {
    v1::DescribeConfigRequest about;
    about.set_namespace_(arguments.name_space);
    const auto described = config.Describe(about);
    if (!described.ok()) return session.FailOrNo(described.status());
    request.set_from(described->current().base());
  }
  const auto response = config.Diff(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  const v1::ConfigDiff& diff = response->diff();
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"diff", ToJson(diff)}});
    return kExitOk;
  }
  if (arguments.draft.empty()) {
    session.out() << "release " << diff.from() << " → " << diff.to() << '\n';
  } else {
    session.out() << "release " << diff.from() << " → draft " << Printable(arguments.draft) << '\n';
  }
  PrintDiff(session.out(), diff, session.colours());
  if (!arguments.draft.empty()) WarnOfOverriddenSecrets(session, arguments.name_space, diff);
  return kExitOk;
}

void AddDiff(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<DiffArguments>();
  CLI::App* command =
      config.add_subcommand("diff", "Show what differs between two releases or namespaces, or in a draft");
  command->footer(
      "Examples:\n"
      "  cairn config diff acme/prod/shop              what the current release has changed\n"
      "  cairn config diff acme/prod/shop 3            from release 3 to the current one\n"
      "  cairn config diff acme/prod/shop 3 5\n"
      "  cairn config diff acme/prod/shop --draft next\n"
      "  cairn config diff acme/staging/shop --with acme/prod/shop");
  AddConfigNamespace(*command, &arguments->name_space);
  CLI::Option* from = command->add_option("from", arguments->from, "The release before; 0: nothing at all");
  command->add_option("to", arguments->to, "The release after; the current one when left out");
  command->add_option("--draft", arguments->draft, "This draft against its base")->excludes(from);
  CLI::Option* with =
      command->add_option("--with", arguments->other, "Compare with this namespace's current release")
          ->excludes(from)
          ->excludes("--draft");
  command
      ->add_flag("--effective", arguments->effective, "Compare what clients get, with the items of parents")
      ->needs(with);
  AddReveal(*command, &arguments->reveal);
  Runs(command, action, arguments, Diff);
}

// --- clients ---

struct ClientsArguments {
  std::string name_space;
  uint32_t limit = 0;
  bool reveal = false, needing_restart = false;
};

int Clients(Session& session, const ClientsArguments& arguments) {
  v1::ListConfigClientsRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_limit(arguments.limit);
  request.set_reveal_reasons(arguments.reveal);
  if (arguments.needing_restart) request.set_only_needing_restart(true);
  ConfigClient config(session.client());
  const auto response = arguments.limit == 0 ? ListAllClients(config, request) : config.Clients(request);
  if (!response.ok()) return session.Fail(response.status());
  if (session.json()) {
    Json unanswered = Json::array();
    for (const auto& member : response->unanswered()) {
      unanswered.push_back(
          {{"member", FormatId(member.member_id())}, {"reason", BytesToJson(member.reason())}});
    }
    Json all = {{"header", ToJson(response->header())},
                {"clients", ConfigListToJson(response->clients())},
                {"more", response->more()},
                {"unanswered", std::move(unanswered)}};
    for (const v1::ConfigFetch& each : response->fetches()) {
      all["fetches"].push_back({{"namespace", each.namespace_()},
                                {"address", each.address()},
                                {"release", each.release()},
                                {"age_ms", each.age_ms()}});
    }
    session.PrintJson(all);
    return kExitOk;
  }
  Table table({"NAMESPACE", "CLIENT", "NAME", "FROM", "MEMBER", ">RELEASE", "STATE", ">WATCHING"});
  for (const v1::ConfigClientInfo& each : response->clients()) {
    std::string state = StateName(each.state());
    if (state.empty()) state = "silent";
    if (each.needs_restart()) state = "needs a restart";
    // The reason belongs to the last word.
    if (each.unhealthy())
      state =
          each.state() == v1::CONFIG_CLIENT_STATE_REJECTED ? "unhealthy, " + state : state + ", unhealthy";
    if (!each.reason().empty()) absl::StrAppend(&state, ": ", each.reason());
    if (each.selected()) absl::StrAppend(&state, " (rollout)");
    table.Add({Printable(each.namespace_()), each.client_id().empty() ? "-" : Cell(each.client_id()),
               each.client_name().empty() ? "-" : Cell(each.client_name()), Printable(each.peer_address()),
               FormatId(each.member_id()), absl::StrCat(each.release()), Cell(state),
               FormatElapsed(absl::Milliseconds(each.watching_ms()))});
  }
  for (const v1::ConfigFetch& each : response->fetches()) {
    table.Add({Printable(each.namespace_()), "-", "spring", Printable(each.address()), "-",
               absl::StrCat(each.release()),
               absl::StrCat("fetched ", FormatElapsed(absl::Milliseconds(each.age_ms())), " ago"), "-"});
  }
  table.Print(session.out());
  if (response->more()) session.Note("there are more: raise --limit, or name a namespace");
  for (const auto& member : response->unanswered()) {
    session.Note(absl::StrCat("without those of member ", FormatId(member.member_id()), ": ",
                              Printable(member.reason())));
  }
  return kExitOk;
}

void AddClients(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<ClientsArguments>();
  CLI::App* command =
      config.add_subcommand("clients", "Show who watches, which release each has, and what it said of it");
  command->footer(
      "Gathered from all members; one that does not answer is named, and its clients are missing.\n\n"
      "Examples:\n"
      "  cairn config clients\n"
      "  cairn config clients acme/prod/shop");
  command->add_option("namespace", arguments->name_space,
                      "TENANT/ENVIRONMENT/APPLICATION; all when left out");
  command->add_option("--limit", arguments->limit, "Show at most this many; all when left out")
      ->check(CLI::Range(1, 10'000));
  command->add_flag("--needing-restart", arguments->needing_restart,
                    "Only those that need a restart to use their release, also in the namespace's children");
  AddRevealReasons(*command, &arguments->reveal);
  Runs(command, action, arguments, Clients);
}

}  // namespace

void AddConfigReads(CLI::App& config, Action* action) {
  AddConfigGet(config, action);
  AddConfigList(config, action);
  AddDescribe(config, action);
  AddHistory(config, action);
  AddDiff(config, action);
  AddClients(config, action);
}

}  // namespace cairn::client
