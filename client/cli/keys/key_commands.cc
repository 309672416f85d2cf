#include <algorithm>
#include <initializer_list>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/keys/commands.h"
#include "client/cli/keys/key_arguments.h"
#include "client/terminal/key_json.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

using etcdserverpb::RangeRequest;

constexpr size_t kValueBytes = 64 << 20;  // more than any member takes

std::string LeaseCell(int64_t lease) { return lease == 0 ? "-" : FormatId(static_cast<uint64_t>(lease)); }

template <typename Pairs>
void PrintPairs(std::ostream& out, const Pairs& pairs) {
  Table table({"KEY", "VALUE", ">VERSION", ">CREATED", ">MODIFIED", "LEASE"});
  for (const mvccpb::KeyValue& kv : pairs) {
    table.Add({Printable(kv.key()), Cell(kv.value()), std::to_string(kv.version()),
               std::to_string(kv.create_revision()), std::to_string(kv.mod_revision()),
               LeaseCell(kv.lease())});
  }
  table.Print(out);
}

struct PutArguments {
  std::string key;
  std::string value;
  bool has_value = false;
  std::string lease;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

// True also if the key cannot be read, as by a user who may only write.
bool MayHaveContent(Session& session, const std::string& key) {
  RangeRequest request;
  request.set_key(key);
  const auto found = session.client().Range(request);
  return !found.ok() || (!found->kvs().empty() && !absl::StripAsciiWhitespace(found->kvs(0).value()).empty());
}

int Put(Session& session, const PutArguments& arguments) {
  etcdserverpb::PutRequest request;
  request.set_key(arguments.key);
  if (arguments.has_value) {
    request.set_value(arguments.value);
  } else if (!arguments.ignore_value) {
    absl::StatusOr<std::string> value = ReadInput(session, "-", kValueBytes);
    if (!value.ok()) return session.FailUsage(value.status());
    if (absl::StripAsciiWhitespace(*value).empty() && MayHaveContent(session, arguments.key)) {
      return session.Fail(absl::InvalidArgumentError(
          absl::StrCat("standard input is empty, and would erase ", Printable(arguments.key),
                       ". If you mean that, pass \"\" as the value")));
    }
    if (value->empty()) session.Note("warning: standard input is empty, so the value is empty");
    request.set_value(*std::move(value));
  }
  if (!arguments.lease.empty()) request.set_lease(static_cast<int64_t>(*ParseId(arguments.lease)));
  request.set_prev_kv(arguments.prev_kv);
  request.set_ignore_value(arguments.ignore_value);
  request.set_ignore_lease(arguments.ignore_lease);
  const auto response = session.client().Put(request);
  if (!response.ok()) return session.Fail(response.status());
  if (session.json()) {
    PrintKeyJson(session.out(), *response);
    return kExitOk;
  }
  session.out() << "put at revision " << response->header().revision() << '\n';
  if (response->has_prev_kv()) {
    session.out() << "before:\n";
    PrintPairs(session.out(), std::initializer_list<mvccpb::KeyValue>{response->prev_kv()});
  }
  return kExitOk;
}

void AddPut(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<PutArguments>();
  CLI::App* command = app.add_subcommand("put", "Write one key");
  command->footer(
      "Examples:\n"
      "  cairn put greeting hello\n"
      "  cairn put config/app < app.yaml          the value from standard input\n"
      "  cairn put --lease 7f3a0c51 workers/1 up  gone when the lease ends\n"
      "  cairn put counter -- -1                  a value that begins with '-'");
  command->add_option("key", arguments->key, "The key")->required();
  CLI::Option* value =
      command->add_option("value", arguments->value, "The value; read from standard input when left out");
  command->add_option("--lease", arguments->lease, "Attach the key to this lease")->check(IsId());
  AddPrevKv(*command, &arguments->prev_kv);
  command->add_flag("--ignore-value", arguments->ignore_value, "Keep the value the key has")->excludes(value);
  command->add_flag("--ignore-lease", arguments->ignore_lease, "Keep the lease the key has");
  command->callback([arguments, value, action] {
    arguments->has_value = value->count() > 0;
    *action = [arguments](Session& session) { return Put(session, *arguments); };
  });
}

struct GetArguments {
  KeyArguments keys;
  std::string sort_by = "key";
  std::string order;
  bool value_only = false;
  int64_t limit = 0, revision = 0;
  int64_t min_mod = 0, max_mod = 0, min_create = 0, max_create = 0;
  bool serializable = false, keys_only = false, count_only = false;
};

RangeRequest ToRequest(const GetArguments& arguments) {
  RangeRequest request;
  arguments.keys.FillIn(request.mutable_key(), request.mutable_range_end());
  request.set_limit(arguments.limit);
  request.set_revision(arguments.revision);
  request.set_serializable(arguments.serializable);
  request.set_keys_only(arguments.keys_only);
  request.set_count_only(arguments.count_only);
  request.set_min_mod_revision(arguments.min_mod);
  request.set_max_mod_revision(arguments.max_mod);
  request.set_min_create_revision(arguments.min_create);
  request.set_max_create_revision(arguments.max_create);
  if (arguments.order == "ascend") request.set_sort_order(RangeRequest::ASCEND);
  if (arguments.order == "descend") request.set_sort_order(RangeRequest::DESCEND);
  if (arguments.sort_by == "version") request.set_sort_target(RangeRequest::VERSION);
  if (arguments.sort_by == "create") request.set_sort_target(RangeRequest::CREATE);
  if (arguments.sort_by == "mod") request.set_sort_target(RangeRequest::MOD);
  if (arguments.sort_by == "value") request.set_sort_target(RangeRequest::VALUE);
  return request;
}

void PrintFound(Session& session, const GetArguments& arguments,
                const etcdserverpb::RangeResponse& response) {
  if (session.json()) return PrintKeyJson(session.out(), response);
  std::ostream& out = session.out();
  if (arguments.count_only) {
    out << response.count() << '\n';
  } else if (arguments.value_only) {
    for (const auto& kv : response.kvs()) out << kv.value() << '\n';
  } else if (arguments.keys_only) {
    for (const auto& kv : response.kvs()) out << Printable(kv.key()) << '\n';
  } else if (response.kvs_size() > 0) {
    PrintPairs(out, response.kvs());
    if (response.more()) out << "(the first " << response.kvs_size() << " of " << response.count() << ")\n";
  }
}

int Get(Session& session, const GetArguments& arguments) {
  const auto response = session.client().Range(ToRequest(arguments));
  if (!response.ok()) return session.Fail(response.status());
  PrintFound(session, arguments, *response);
  // The count is of the range, also of what the revisions asked for leave out.
  return response->kvs_size() > 0 || arguments.count_only ? kExitOk : kExitNo;
}

void AddRevisionFilters(CLI::App& command, GetArguments* arguments) {
  struct Filter {
    const char* option;
    int64_t GetArguments::* revision;
    const char* what;
  };
  for (const Filter& filter :
       {Filter{"--min-mod-rev", &GetArguments::min_mod, "Only keys last changed at or after this revision"},
        Filter{"--max-mod-rev", &GetArguments::max_mod, "Only keys last changed at or before this revision"},
        Filter{"--min-create-rev", &GetArguments::min_create, "Only keys created at or after this revision"},
        Filter{"--max-create-rev", &GetArguments::max_create,
               "Only keys created at or before this revision"}}) {
    command.add_option(filter.option, arguments->*filter.revision, filter.what);
  }
}

void AddGet(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<GetArguments>();
  CLI::App* command = app.add_subcommand("get", "Read keys");
  command->footer(
      "Long values are cut in the table: --value-only and -o json show them whole. Ends with 3 when there is "
      "no such key.\n\n"
      "Examples:\n"
      "  cairn get greeting\n"
      "  cairn get --value-only greeting           just the value\n"
      "  cairn get --prefix workers/               all keys with this prefix\n"
      "  cairn get --count-only --prefix \"\"        how many keys there are\n"
      "  cairn get --rev 17 greeting               as it was at revision 17\n"
      "  cairn get --prefix jobs/ --sort-by create --limit 1   the oldest job");
  arguments->keys.AddTo(*command);
  AddRevision(*command, &arguments->revision, "Read as of this revision");
  command->add_option("--limit", arguments->limit, "Show at most this many")->check(CLI::NonNegativeNumber);
  command->add_option("--sort-by", arguments->sort_by, "Sort by key, version, create, mod or value")
      ->check(CLI::IsMember({"key", "version", "create", "mod", "value"}));
  command->add_option("--order", arguments->order, "Sort ascend or descend")
      ->check(CLI::IsMember({"ascend", "descend"}));
  AddRevisionFilters(*command, arguments.get());
  CLI::Option* keys_only = command->add_flag("--keys-only", arguments->keys_only, "Show keys without values");
  CLI::Option* count_only =
      command->add_flag("--count-only", arguments->count_only, "Show how many there are");
  CLI::Option* value_only =
      command->add_flag("--value-only", arguments->value_only, "Show the bytes of the values, a line each");
  value_only->excludes(keys_only)->excludes(count_only);
  keys_only->excludes(count_only);
  command->add_flag("--serializable", arguments->serializable,
                    "Answer from the member's own state: fast, works without a quorum, may be behind");
  Runs(command, action, arguments, Get);
}

struct LsArguments {
  std::string prefix;
  int64_t limit = 0;
};

int Ls(Session& session, const LsArguments& arguments) {
  const KeyRange range = PrefixRange(arguments.prefix);
  RangeRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_keys_only(true);

  // All pages show one revision.
  constexpr int64_t kPage = 20'000;
  // The JSON is printed only when it is complete, because a later page may fail.
  std::stringstream document;
  std::optional<JsonPrinter> json;
  int64_t listed = 0, count = 0;
  bool more = true;
  while (listed == 0 || (more && listed != arguments.limit)) {
    request.set_limit(arguments.limit == 0 ? kPage : std::min(kPage, arguments.limit - listed));
    const auto page = session.client().Range(request);
    if (!page.ok()) return session.Fail(page.status());
    if (listed == 0) {
      count = page->count();
      request.set_revision(page->header().revision());
      if (session.json()) BeginRangeJson(json.emplace(document), page->header());
    }
    more = page->more();
    if (page->kvs().empty()) break;
    listed += page->kvs_size();
    request.set_key(page->kvs().rbegin()->key() + '\0');
    for (const mvccpb::KeyValue& kv : page->kvs()) {
      if (json.has_value()) {
        json->Element(kv);
      } else {
        session.out() << Printable(kv.key()) << '\n';
      }
    }
  }
  if (json.has_value()) {
    EndRangeJson(*json, more, count);
    json.reset();
    session.out() << document.view();
  } else if (more) {
    session.Note(absl::StrCat("these are the first ", arguments.limit, " of ", count, " keys"));
  }
  return kExitOk;
}

void AddLs(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<LsArguments>();
  CLI::App* command = app.add_subcommand("ls", "List the names of keys");
  command->footer(
      "Examples:\n"
      "  cairn ls\n"
      "  cairn ls workers/");
  command->add_option("prefix", arguments->prefix, "Only keys with this prefix");
  command->add_option("--limit", arguments->limit, "Show at most this many; all when left out or 0")
      ->check(CLI::NonNegativeNumber);
  Runs(command, action, arguments, Ls);
}

struct DelArguments {
  KeyArguments keys;
  bool prev_kv = false;
  bool yes = false;
};

int Del(Session& session, const DelArguments& arguments) {
  etcdserverpb::DeleteRangeRequest request;
  arguments.keys.FillIn(request.mutable_key(), request.mutable_range_end());
  request.set_prev_kv(arguments.prev_kv);
  // An unset variable in $PREFIX or $PREFIX/ gives these ranges.
  for (const auto& [prefix, keys] : {std::pair{"", "of the store"}, {"/", "that begin with a slash"}}) {
    const KeyRange all = PrefixRange(prefix);
    if (request.key() != all.key || request.range_end() != all.end) continue;
    const absl::Status confirmed =
        session.Confirm(absl::StrCat("all keys ", keys, " will be deleted"), arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
  }
  const auto response = session.client().DeleteRange(request);
  if (!response.ok()) return session.Fail(response.status());
  if (session.json()) {
    PrintKeyJson(session.out(), *response);
  } else {
    session.out() << "deleted " << response->deleted() << (response->deleted() == 1 ? " key\n" : " keys\n");
    if (response->prev_kvs_size() > 0) PrintPairs(session.out(), response->prev_kvs());
  }
  return response->deleted() > 0 ? kExitOk : kExitNo;
}

void AddDel(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<DelArguments>();
  CLI::App* command = app.add_subcommand("del", "Delete keys");
  command->footer(
      "Asks before it deletes all keys of the store. Ends with 3 when there was nothing to delete.\n\n"
      "Examples:\n"
      "  cairn del greeting\n"
      "  cairn del --prefix workers/\n"
      "  cairn del --prev-kv a c      the keys from a up to, not including, c, and what they held");
  arguments->keys.AddTo(*command);
  AddPrevKv(*command, &arguments->prev_kv);
  command->add_flag("--yes", arguments->yes, "Do not ask");
  Runs(command, action, arguments, Del);
}

struct CompactArguments {
  std::string revision;
  bool physical = false;
};

// Of a read of any key: it has the newest revision, and is not refused when the store is full.
absl::StatusOr<etcdserverpb::ResponseHeader> NewestHeader(Session& session) {
  etcdserverpb::RangeRequest request;
  request.set_key("newest-revision");
  request.set_count_only(true);
  const auto response = session.client().Range(request);
  if (!response.ok()) return response.status();
  return response->header();
}

int Compact(Session& session, const CompactArguments& arguments) {
  int64_t revision = 0;
  etcdserverpb::ResponseHeader header;
  const bool now = !absl::SimpleAtoi(arguments.revision, &revision);
  if (now) {
    const absl::StatusOr<etcdserverpb::ResponseHeader> newest = NewestHeader(session);
    if (!newest.ok()) return session.Fail(newest.status());
    header = *newest;
    revision = header.revision();
  }
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(revision);
  compaction.set_physical(arguments.physical);
  const auto response = session.client().Compact(compaction);
  // The newest revision is no future one: it has been compacted up to already.
  const bool nothing_new = now && absl::IsOutOfRange(response.status());
  if (!response.ok() && !nothing_new) return session.Fail(response.status());
  if (response.ok()) header = response->header();
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"compacted", revision}});
  } else if (nothing_new) {
    session.out() << "nothing to compact: the history before revision " << revision << " is gone already\n";
  } else {
    session.out() << "compacted up to revision " << revision << '\n';
  }
  return kExitOk;
}

void AddCompact(CLI::App& app, Action* action) {
  auto arguments = std::make_shared<CompactArguments>();
  CLI::App* command = app.add_subcommand("compact", "Discard the history before a revision");
  command->footer(
      "Reads at older revisions and watches from them fail afterwards; current values stay.\n\n"
      "Examples:\n"
      "  cairn compact 1200\n"
      "  cairn compact now                keep current values only\n"
      "  cairn compact --physical 1200    answer when the space is free");
  command->add_option("revision", arguments->revision, "The oldest revision to keep, or now: the newest")
      ->required()
      ->check([](const std::string& text) {
        int64_t revision = 0;
        if (text == "now" || absl::SimpleAtoi(text, &revision)) return std::string();
        return absl::StrCat("'", text, "' is neither a revision nor now");
      });
  command->add_flag("--physical", arguments->physical, "Wait until the space is free");
  Runs(command, action, arguments, Compact);
}

}  // namespace

void AddKeyCommands(CLI::App& app, Action* action) {
  AddPut(app, action);
  AddGet(app, action);
  AddLs(app, action);
  AddDel(app, action);
  AddCompact(app, action);
  AddTxnCommand(app, action);
  AddWatchCommand(app, action);
  AddLeaseCommands(app, action);
}

}  // namespace cairn::client
