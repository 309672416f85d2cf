#include "client/bridge/consul_keys.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "client/bridge/consul_rights.h"
#include "client/bridge/json_fields.h"
#include "common/http/request_text.h"
#include "common/message_text.h"

namespace cairn::client::bridge {
namespace {

constexpr size_t kKeyThreads = 8;

std::string PathOfKey(const std::string& key) {
  return "/v1/kv/" + absl::StrReplaceAll(FormEncoded(key), {{"%2F", "/"}});
}

absl::Status HiddenKeys(const std::string& prefix) {
  return MayNotRead(prefix.empty() ? "all keys" : "all keys below " + QuotedInMessage(prefix));
}

using KeyFilter = std::function<bool(const std::string&)>;

// `path` asks for one key or a prefix.
absl::Status AddKeys(const Answer& answer, const std::string& path, const KeyFilter& takes, Keys* keys) {
  if (answer.status == 404) return absl::OkStatus();
  const Fields rest = ParseTaking(answer.body, [&](int depth, const Fields& entry) {
    if (depth != 1 || !takes(TextIn(entry, "Key"))) return depth == 1;
    StoredKey& key = (*keys)[TextIn(entry, "Key")] = {.value = "",
                                                      .created = NumberIn(entry, "CreateIndex"),
                                                      .modified = NumberIn(entry, "ModifyIndex"),
                                                      .session = TextIn(entry, "Session")};
    absl::Base64Unescape(TextIn(entry, "Value"), &key.value);
    if (const Fields& flags = FieldIn(entry, "Flags"); flags.is_number_unsigned())
      key.flags = flags.get<uint64_t>();
    return true;
  });
  return rest.is_array() ? absl::OkStatus() : NotConsul(path);
}

absl::Status AddKeysOneByOne(Servers& servers, const std::string& prefix, const KeyFilter& takes,
                             Keys* keys) {
  const absl::StatusOr<Answer> listed =
      servers.Ask({.path = PathOfKey(prefix) + "?keys&separator=/", .accepts = {404}});
  if (!listed.ok() || listed->status == 404) return listed.status();
  const Fields names = ParseWhole(listed->body);
  if (!names.is_array()) return NotConsul(PathOfKey(prefix));
  std::mutex mutex;
  absl::Status failure;
  InParallel(names.size(), kKeyThreads, [&](size_t i) {
    const std::string name = names[i].is_string() ? names[i].get<std::string>() : "";
    if (const std::lock_guard lock(mutex); !failure.ok() || !takes(name)) return;
    const bool is_folder = name.ends_with('/') && name != prefix;
    const std::string path = PathOfKey(name) + (is_folder ? "?recurse" : "");
    const absl::StatusOr<Answer> answer = servers.Ask({.path = path, .accepts = {404}});
    const std::lock_guard lock(mutex);
    failure.Update(is_folder && absl::IsInvalidArgument(answer.status())
                       ? AddKeysOneByOne(servers, name, takes, keys)
                   : answer.ok() ? AddKeys(*answer, path, takes, keys)
                                 : answer.status());
  });
  return failure;
}

absl::Status AddKeysBelow(Registry& side, const std::string& prefix, const KeyFilter& takes, Keys* keys) {
  Servers& servers = side.servers();
  // Consul's list hides what the token may not read. Only the read of one key is refused.
  const absl::Status probe = servers.Ask({.path = PathOfKey(prefix + kProbeName), .accepts = {404}}).status();
  if (!probe.ok()) return CauseOf(probe) == Cause::kRight ? HiddenKeys(prefix) : probe;
  const std::string path = PathOfKey(prefix) + "?recurse";
  const absl::StatusOr<Answer> answer =
      servers.Ask({.path = path, .time_limit = absl::Seconds(60), .accepts = {404}});
  // cairn limits the size of an answer.
  if (absl::IsInvalidArgument(answer.status())) return AddKeysOneByOne(servers, prefix, takes, keys);
  if (!answer.ok()) return answer.status();
  return IsFilteredByRights(*answer) ? HiddenKeys(prefix) : AddKeys(*answer, path, takes, keys);
}

absl::Status FailureOfKeys(const Registry& side, const std::string& verb, const absl::Status& status) {
  return side.Failure((verb + " the keys of").c_str(),
                      CauseOf(status) == Cause::kRight ? WithCause(status, Cause::kRightOnKeys) : status);
}

// A list can mislead. Before Consul 1.11, it lacks a denied key without a sign. JSON cannot spell a name that
// is not UTF-8, and shows U+FFFD. So such keys are read by their names.
absl::Status CheckListOfKeys(Servers& servers, const Keys& keys, const KeyRecords& records) {
  std::vector<std::string> names;
  for (const auto& [key, record] : records) {
    if (!keys.contains(key)) names.push_back(key);
  }
  for (const auto& [key, stored] : keys) {
    if (absl::StrContains(key, "\xef\xbf\xbd")) names.push_back(key);
  }
  std::vector<absl::Status> problems(names.size());
  InParallel(names.size(), kKeyThreads, [&](size_t i) {
    const absl::StatusOr<Answer> answer = servers.Ask({.path = PathOfKey(names[i]), .accepts = {404}});
    if (!answer.ok() && !absl::IsInvalidArgument(answer.status())) problems[i] = answer.status();
    if (answer.ok() && answer->status == 404 && keys.contains(names[i])) {
      problems[i] =
          absl::FailedPreconditionError(absl::StrCat("the name of the key ", QuotedInMessage(names[i]),
                                                     " is not UTF-8: rename it, or pass --except-keys"));
    }
  });
  absl::Status first;
  for (const absl::Status& problem : problems) first.Update(problem);
  return first;
}

std::vector<std::string> PrefixesOf(const KeySelection& selection) {
  return selection.only.empty() ? std::vector<std::string>{""} : selection.only;
}

std::string PrefixOfRecords(const Sides& sides) { return absl::StrCat(kRecordsOfKeys, sides.bridge, "/"); }

}  // namespace

bool KeySelection::has(const std::string& key) const {
  const auto begins = [&key](const std::string& prefix) { return key.starts_with(prefix); };
  return !key.starts_with('/') && !key.starts_with(kRecordsOfKeys) &&
         (only.empty() || std::ranges::any_of(only, begins)) && std::ranges::none_of(except, begins);
}

absl::StatusOr<Keys> ReadKeys(Registry& side, const KeySelection& selection) {
  Keys keys;
  for (const std::string& prefix : PrefixesOf(selection)) {
    const absl::Status status =
        AddKeysBelow(side, prefix, std::bind_front(&KeySelection::has, &selection), &keys);
    if (!status.ok()) return FailureOfKeys(side, "read", status);
  }
  return keys;
}

absl::StatusOr<KeysOfMove> ReadKeysOfMove(const Sides& sides, const KeySelection& selection,
                                          bool needs_cairn) {
  absl::StatusOr<Keys> in_old = ReadKeys(sides.old, selection);
  if (!in_old.ok()) return in_old.status();
  absl::StatusOr<Keys> in_cairn = ReadKeys(sides.cairn, selection);
  if (absl::IsPermissionDenied(in_cairn.status()) && in_old->empty() && !needs_cairn) return KeysOfMove();
  if (!in_cairn.ok()) return in_cairn.status();
  KeysOfMove keys{.in_old = *std::move(in_old), .in_cairn = *std::move(in_cairn), .records = {}};
  if (const Instance* anchor = FindAnchor(sides.in_cairn, sides.bridge, /*of_cairn=*/true))
    keys.began = anchor->created;
  const std::string folder = PrefixOfRecords(sides);
  const auto takes = [&](const std::string& key) { return key.starts_with(folder); };
  Keys records;
  if (const absl::Status status = AddKeysBelow(sides.cairn, folder, takes, &records); !status.ok())
    return FailureOfKeys(sides.cairn, "read", status);
  for (const auto& [name, stored] : records) {
    const std::pair<std::string, std::string> fields = absl::StrSplit(stored.value, ' ');
    KeyRecord record{fields.first};
    if (!absl::SimpleAtoi(fields.second, &record.index_in_old)) record.index_in_old = 0;
    if (std::string key = name.substr(folder.size()); selection.has(key))
      keys.records[std::move(key)] = record;
  }
  absl::Status status = CheckListOfKeys(sides.old.servers(), keys.in_old, keys.records);
  if (!status.ok()) return FailureOfKeys(sides.old, "read", status);
  status = CheckListOfKeys(sides.cairn.servers(), keys.in_cairn, {});
  if (!status.ok()) return FailureOfKeys(sides.cairn, "read", status);
  return keys;
}

Locks LocksAmong(Registry& side, const Keys& keys) {
  Locks locks;
  for (const auto& [key, stored] : keys) {
    if (!stored.session.empty()) locks[key] = "(hidden)";
  }
  if (locks.empty()) return locks;
  const absl::StatusOr<Answer> sessions = side.servers().Ask({.path = "/v1/session/list"});
  std::map<std::string, std::string> nodes;
  for (const Fields& session : sessions.ok() ? ParseWhole(sessions->body) : Fields::array())
    nodes[TextIn(session, "ID")] = TextIn(session, "Node");
  for (auto& [key, node] : locks) {
    if (const auto found = nodes.find(keys.at(key).session); found != nodes.end()) node = found->second;
  }
  return locks;
}

absl::StatusOr<bool> ReplaceKey(Registry& side, const std::string& key, const StoredKey* known,
                                const StoredKey* wanted) {
  std::string path = absl::StrCat(PathOfKey(key), "?cas=", known == nullptr ? 0 : known->modified);
  if (wanted != nullptr) absl::StrAppend(&path, "&flags=", wanted->flags);
  const absl::StatusOr<Answer> answer = side.servers().Ask({.method = wanted == nullptr ? "DELETE" : "PUT",
                                                            .path = path,
                                                            .body = wanted == nullptr ? "" : wanted->value});
  if (answer.ok()) return absl::StripAsciiWhitespace(answer->body) == "true";
  if (!absl::IsInvalidArgument(answer.status())) return FailureOfKeys(side, "write", answer.status());
  // A transaction takes the names that no URL can express, but only smaller values.
  Fields operation = {{"Verb", wanted == nullptr ? "delete-cas" : "cas"},
                      {"Key", key},
                      {"Index", known == nullptr ? 0 : known->modified}};
  if (wanted != nullptr)
    operation.update({{"Value", absl::Base64Escape(wanted->value)}, {"Flags", wanted->flags}});
  if (side.servers()
          .Ask({.method = "PUT", .path = "/v1/txn", .body = TextOf(Fields::array({{{"KV", operation}}}))})
          .ok())
    return true;
  return FailureOfKeys(side, "write", answer.status());
}

absl::Status WriteRecords(const Sides& sides, const KeyRecords& records) {
  constexpr size_t kMostOperations = 64;
  std::vector<Fields> parts;
  for (const auto& [key, record] : records) {
    const std::string& digest = record.digest;
    if (parts.empty() || parts.back().size() == kMostOperations) parts.push_back(Fields::array());
    Fields operation = {{"Verb", digest.empty() ? "delete" : "set"}, {"Key", PrefixOfRecords(sides) + key}};
    if (!digest.empty())
      operation["Value"] = absl::Base64Escape(absl::StrCat(digest, " ", record.index_in_old));
    parts.back().push_back({{"KV", std::move(operation)}});
  }
  std::mutex mutex;
  absl::Status failure;
  InParallel(parts.size(), kKeyThreads, [&](size_t i) {
    if (const std::lock_guard lock(mutex); !failure.ok()) return;
    const absl::Status status =
        sides.cairn.servers().Ask({.method = "PUT", .path = "/v1/txn", .body = TextOf(parts[i])}).status();
    const std::lock_guard lock(mutex);
    failure.Update(status);
  });
  return failure.ok() ? failure : FailureOfKeys(sides.cairn, "write", failure);
}

}  // namespace cairn::client::bridge
