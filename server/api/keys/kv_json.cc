#include "server/api/keys/kv_json.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/utf8.h"

namespace cairn::server {

KvJson BytesToJson(const std::string& bytes) {
  if (IsUtf8(bytes)) return bytes;
  return {{"base64", absl::Base64Escape(bytes)}};
}

std::string LeaseText(int64_t lease) {
  return absl::StrCat(absl::Hex(static_cast<uint64_t>(lease), absl::kZeroPad16));
}

KvJson KeyValueToJson(const mvccpb::KeyValue& kv) {
  KvJson json = {{"key", BytesToJson(kv.key())},
                 {"value", BytesToJson(kv.value())},
                 {"createRevision", std::to_string(kv.create_revision())},
                 {"modRevision", std::to_string(kv.mod_revision())},
                 {"version", std::to_string(kv.version())}};
  if (kv.lease() != 0) json["lease"] = LeaseText(kv.lease());
  return json;
}

}  // namespace cairn::server
