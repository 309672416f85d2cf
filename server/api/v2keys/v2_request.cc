#include "server/api/v2keys/v2_request.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

using internal::V2Command;

// As etcd's v3 API allows at most.
constexpr uint64_t kMaxTtlS = 9'000'000'000;
constexpr ptrdiff_t kMaxFormFields = 10'000;

constexpr int kPrevValueRequired = 201;
constexpr int kTtlNotANumber = 202;
constexpr int kIndexNotANumber = 203;
constexpr int kInvalidField = 209;
constexpr int kInvalidForm = 210;
constexpr int kValueOnRefresh = 211;
constexpr int kTtlRequiredOnRefresh = 212;

// The fields of a request, and the first thing that is wrong with them.
class Fields {
 public:
  explicit Fields(const HttpRequest& request) {
    // A form has the shape of a query.
    HttpRequest form;
    if (std::ranges::count(request.body, '&') >= kMaxFormFields) {
      error_ = V2Error{kInvalidForm, absl::StrCat("the form has more than ", kMaxFormFields,
                                                  " fields: write & in a value as %26")};
    } else if (!request.body.empty() && !ParseQuery(request.body, &form)) {
      error_ = V2Error{kInvalidForm, "the body is no form of fields"};
    }
    fields_ = std::move(form.query);
    fields_.insert(fields_.end(), request.query.begin(), request.query.end());
  }

  const std::string* Find(std::string_view name) const {
    for (const auto& [known, value] : fields_) {
      if (known == name) return &value;
    }
    return nullptr;
  }

  std::optional<bool> Bool(std::string_view name) {
    const std::string* text = Find(name);
    if (text == nullptr) return std::nullopt;
    for (const char* yes : {"1", "t", "T", "true", "TRUE", "True"}) {
      if (*text == yes) return true;
    }
    for (const char* no : {"0", "f", "F", "false", "FALSE", "False"}) {
      if (*text == no) return false;
    }
    const char* quote = name == "prevExist" ? "" : "\"";  // etcd's texts
    Fail(kInvalidField, absl::StrCat("invalid value for ", quote, ToAbsl(name), quote));
    return std::nullopt;
  }

  std::optional<uint64_t> Number(std::string_view name, int error) {
    const std::string* text = Find(name);
    if (text == nullptr || text->empty()) return std::nullopt;
    uint64_t number = 0;
    if (absl::SimpleAtoi(*text, &number)) return number;
    Fail(error, absl::StrCat("invalid value for \"", ToAbsl(name), "\""));
    return std::nullopt;
  }

  void Fail(int code, std::string cause) {
    if (!error_) error_ = V2Error{code, std::move(cause)};
  }
  const std::optional<V2Error>& error() const { return error_; }

 private:
  std::vector<std::pair<std::string, std::string>> fields_;
  std::optional<V2Error> error_;
};

void ParseCompare(Fields& fields, V2Command* command) {
  if (const std::string* value = fields.Find("prevValue")) {
    if (value->empty()) fields.Fail(kPrevValueRequired, "\"prevValue\" cannot be empty");
    command->set_prev_value(*value);
  }
  command->set_prev_index(fields.Number("prevIndex", kIndexNotANumber).value_or(0));
}

void ParseTtl(Fields& fields, int64_t now_ms, V2Command* command) {
  const std::optional<uint64_t> ttl = fields.Number("ttl", kTtlNotANumber);
  if (!ttl) return;
  if (*ttl > kMaxTtlS) return fields.Fail(kTtlNotANumber, absl::StrCat("\"ttl\" is more than ", kMaxTtlS));
  command->set_ttl_s(static_cast<int64_t>(*ttl));
  command->set_expires_ms(now_ms + static_cast<int64_t>(*ttl) * 1000);
}

void ParsePut(Fields& fields, V2Command* command) {
  const std::optional<bool> exists = fields.Bool("prevExist");
  if (exists) command->set_kind(*exists ? V2Command::UPDATE : V2Command::CREATE);
  if (command->kind() == V2Command::CREATE) {  // there is nothing to compare
    command->clear_prev_value();
    command->clear_prev_index();
  }
  command->set_refresh(fields.Bool("refresh").value_or(false));
  if (!command->refresh()) return;
  if (!command->value().empty()) return fields.Fail(kValueOnRefresh, "A value was provided on a refresh");
  if (!command->has_ttl_s()) return fields.Fail(kTtlRequiredOnRefresh, "No TTL value set");
  // Of what does not exist there is nothing to be refreshed.
  command->set_kind(V2Command::UPDATE);
}

}  // namespace

std::string CleanV2Path(std::string_view path) {
  std::vector<std::string_view> parts;
  while (!path.empty()) {
    const size_t slash = path.find('/');
    const std::string_view part = path.substr(0, slash);
    path.remove_prefix(slash == std::string_view::npos ? path.size() : slash + 1);
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      parts.push_back(part);
    } else if (!parts.empty()) {
      parts.pop_back();
    }
  }
  std::string clean;
  for (const std::string_view part : parts) clean.append("/").append(part);
  return clean.empty() ? "/" : clean;
}

std::optional<V2Error> ParseV2Request(const HttpRequest& request, int64_t now_ms, V2Request* out) {
  Fields fields(request);
  out->path = CleanV2Path(request.below);
  out->recursive = fields.Bool("recursive").value_or(false);
  fields.Bool("sorted");  // answers always are
  out->wait = fields.Bool("wait").value_or(false);
  out->stream = fields.Bool("stream").value_or(false);
  out->quorum = fields.Bool("quorum").value_or(false);
  out->without_nodes = fields.Bool("noValueOnSuccess").value_or(false);
  out->wait_index = fields.Number("waitIndex", kIndexNotANumber).value_or(0);
  if (out->wait && request.method != "GET" && request.method != "HEAD") {
    fields.Fail(kInvalidField, "\"wait\" can only be used with GET requests");
  }
  if (request.method == "GET" || request.method == "HEAD") return fields.error();

  // Reads may name any key: the v3 API puts them.
  if (!IsUtf8(out->path)) fields.Fail(kInvalidField, "the key is not UTF-8");
  V2Command& command = out->command;
  command.set_path(out->path);
  command.set_dir(fields.Bool("dir").value_or(false));
  command.set_recursive(out->recursive);
  if (const std::string* value = fields.Find("value")) command.set_value(*value);
  ParseTtl(fields, now_ms, &command);
  if (request.method == "POST") {
    command.set_kind(V2Command::APPEND);
    return fields.error();
  }
  ParseCompare(fields, &command);
  if (request.method == "DELETE") {
    command.set_kind(V2Command::DELETE);
  } else {
    ParsePut(fields, &command);
  }
  return fields.error();
}

}  // namespace cairn::server
