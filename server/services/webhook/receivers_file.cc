#include "server/services/webhook/receivers_file.h"

#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/formats/yaml_reader.h"
#include "common/message_text.h"
#include "common/saved_text.h"

namespace cairn::server {
namespace {

using formats::Node;

constexpr size_t kMostReceivers = 100;
// The Standard Webhooks specification sets these.
constexpr size_t kShortestKeyBytes = 24;
constexpr size_t kLongestKeyBytes = 64;

absl::Status WrongAt(const Node& node, absl::string_view cause) {
  return absl::InvalidArgumentError(
      absl::StrCat("line ", (node.key.empty() ? node.position : node.key_position).line, ": ", cause));
}

uint64_t HashOfSetting(const std::string& text) { return XXH3_64bits(text.data(), text.size()); }

absl::StatusOr<Secret> ReadSigningKey(const std::string& path) {
  absl::StatusOr<std::string> text = ReadSavedText("secret", path);
  // Somebody may have written the secret itself instead of a file's name.
  if (!text.ok())
    return absl::InvalidArgumentError(
        absl::StrReplaceAll(text.status().message(), {{path, "that secret-file names"}}));
  const Secret encoded = Secret::Take(&*text);
  const absl::string_view trimmed =
      absl::StripAsciiWhitespace({encoded.Reveal().data(), encoded.Reveal().size()});
  std::string key;
  if (absl::Base64Unescape(absl::StripPrefix(trimmed, "whsec_"), &key) && key.size() >= kShortestKeyBytes &&
      key.size() <= kLongestKeyBytes)
    return Secret::Take(&key);
  return absl::InvalidArgumentError(
      absl::StrCat("the secret file ", path,
                   " must hold 24 to 64 bytes in base64, with or without whsec_ before them: make one with "
                   "openssl rand -base64 32"));
}

// One text stands for a list of one.
absl::Status ReadTexts(const Node& node, std::vector<std::string>* texts) {
  texts->clear();
  if (node.IsScalar()) texts->push_back(node.text);
  for (const Node& each : node.children) texts->push_back(each.text);
  if (!node.IsMap() && !texts->empty() && std::ranges::all_of(node.children, &Node::IsScalar))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(node.key, " must be a list like [a, b]: leave it out for the default"));
}

class ReceiverReader {
 public:
  explicit ReceiverReader(std::filesystem::path folder) : folder_(std::move(folder)) {}

  absl::StatusOr<Receiver> Read(const Node& node) && {
    if (!node.IsMap() || node.Find("name") == nullptr || node.Find("url") == nullptr)
      return WrongAt(node, "a receiver needs a name and a url");
    for (const Node& field : node.children) {
      if (const absl::Status status = Take(field); !status.ok()) return WrongAt(field, status.message());
    }
    if (const absl::Status status = CheckPrefixes(); !status.ok())
      return WrongAt(*node.Find("prefixes"), status.message());
    std::ranges::sort(kinds_);
    std::ranges::sort(prefixes_);
    receiver_.filter_hash =
        HashOfSetting(absl::StrCat(absl::StrJoin(kinds_, ","), "\n", absl::StrJoin(prefixes_, ",")));
    absl::StatusOr<EventFilter> filter = EventFilter::Of(std::move(kinds_), std::move(prefixes_));
    if (!filter.ok()) return WrongAt(node, filter.status().message());
    receiver_.filter = *std::move(filter);
    return std::move(receiver_);
  }

 private:
  // These mistakes would silently keep events from the receiver.
  absl::Status CheckPrefixes() const {
    for (const std::string& prefix : prefixes_) {
      if (absl::StrContains(prefix, ',') || absl::StrContains(prefix, '*'))
        return absl::InvalidArgumentError(absl::StrCat(
            QuotedInMessage(prefix), " is no prefix: write a list like [shop/, default/cart], without a *"));
    }
    const auto is_audit = [](const std::string& kind) { return kind.starts_with("audit"); };
    if (prefixes_.empty() || std::ranges::none_of(kinds_, is_audit)) return absl::OkStatus();
    return absl::InvalidArgumentError("audit events have no name: give them a receiver without prefixes");
  }

  absl::Status Take(const Node& field) {
    if (field.key == "kinds") return ReadTexts(field, &kinds_);
    if (field.key == "prefixes") return ReadTexts(field, &prefixes_);
    if (field.key != "name" && field.key != "url" && field.key != "secret-file" && field.key != "ca-file") {
      return absl::InvalidArgumentError(
          absl::StrCat("a receiver has no ", QuotedInMessage(field.key),
                       ": it has name, url, secret-file, ca-file, kinds and prefixes"));
    }
    if (!field.IsScalar() || field.text.empty())
      return absl::InvalidArgumentError(field.key + " must be a text");
    if (field.key == "name") return TakeName(field.text);
    if (field.key == "url") return TakeUrl(field.text);
    const std::string path = (folder_ / field.text).string();
    return field.key == "ca-file" ? TakeAuthorities(path) : TakeKey(path);
  }

  absl::Status TakeName(const std::string& name) {
    receiver_.name = name;
    const auto is_plain = [](char c) {
      return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.';
    };
    if (name.size() <= 64 && std::ranges::all_of(name, is_plain)) return absl::OkStatus();
    return absl::InvalidArgumentError("a name has up to 64 letters, digits and . _ -");
  }

  absl::Status TakeUrl(const std::string& text) {
    absl::StatusOr<CheckUrl> url = ParseCheckUrl(text);
    if (!url.ok() || url->host.empty())
      return absl::InvalidArgumentError("write the url like https://HOST/PATH");
    receiver_.url = *std::move(url);
    receiver_.url_hash = HashOfSetting(text);
    return absl::OkStatus();
  }

  absl::Status TakeAuthorities(const std::string& path) {
    absl::StatusOr<std::string> text = ReadSavedText("CA", path);
    if (!text.ok()) return text.status();
    if (!absl::StrContains(*text, "-----BEGIN CERTIFICATE-----"))
      return absl::InvalidArgumentError(absl::StrCat("the CA file ", path, " has no certificate in PEM"));
    receiver_.authorities = *std::move(text);
    return absl::OkStatus();
  }

  absl::Status TakeKey(const std::string& path) {
    absl::StatusOr<Secret> key = ReadSigningKey(path);
    if (!key.ok()) return key.status();
    receiver_.key = *std::move(key);
    return absl::OkStatus();
  }

  const std::filesystem::path folder_;
  Receiver receiver_;
  // By default, a receiver gets what a team wants to read in its chat.
  std::vector<std::string> kinds_ = {"service",       "release",        "rollout",
                                     "draft.waiting", "draft.rejected", "emergency"};
  std::vector<std::string> prefixes_;
};

absl::StatusOr<std::vector<Receiver>> ReceiversIn(const Node& root, const std::filesystem::path& folder) {
  const Node* list = root.IsMap() && root.children.size() == 1 ? root.Find("receivers") : nullptr;
  if (list == nullptr || !(list->IsList() || list->IsNull()))
    return absl::InvalidArgumentError("it must have one key, receivers, with a list");
  if (list->children.size() > kMostReceivers)
    return WrongAt(*list, absl::StrCat("there can be ", kMostReceivers, " receivers"));
  std::vector<Receiver> receivers;
  for (const Node& node : list->children) {
    absl::StatusOr<Receiver> receiver = ReceiverReader(folder).Read(node);
    if (!receiver.ok()) return receiver.status();
    if (std::ranges::count(receivers, receiver->name, &Receiver::name) > 0)
      return WrongAt(node, absl::StrCat("two receivers have the name ", receiver->name));
    receivers.push_back(*std::move(receiver));
  }
  return receivers;
}

}  // namespace

absl::StatusOr<std::vector<Receiver>> ReadReceivers(const std::string& path) {
  if (path.empty()) return std::vector<Receiver>();
  const absl::StatusOr<std::string> bytes = ReadSavedBytes("receivers", path);
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<Node> root = formats::ReadYaml(*bytes);
  absl::StatusOr<std::vector<Receiver>> receivers =
      root.ok() ? ReceiversIn(*root, std::filesystem::path(path).parent_path()) : root.status();
  if (receivers.ok()) return receivers;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", receivers.status().message()));
}

}  // namespace cairn::server
